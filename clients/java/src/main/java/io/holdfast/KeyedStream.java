package io.holdfast;

import io.holdfast.connectors.Change;
import io.holdfast.functions.*;
import io.holdfast.runtime.Batch;
import io.holdfast.runtime.ChangeRows;
import io.holdfast.runtime.Durations;
import io.holdfast.runtime.Node;
import io.holdfast.simple.v1.BuiltIn;
import io.holdfast.simple.v1.FunctionKind;
import io.holdfast.simple.v1.JoinKind;
import io.holdfast.simple.v1.Partitioning;
import io.holdfast.state.ValueState;
import io.holdfast.state.ValueStateDescriptor;
import io.holdfast.time.*;
import io.holdfast.types.TypeInformation;
import java.lang.invoke.MethodType;
import java.lang.invoke.SerializedLambda;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/** A stream whose values have keys. The next function may have keyed state and timers. */
public final class KeyedStream<T, K> extends DataStream<T> implements Reducible<T> {
    final TypeInformation<K> keyType;
    private final TypeInformation<K> declaredKeyType;

    KeyedStream(DataStream<T> of, Partitioning partitioning, KeySelector<T, K> selector, TypeInformation<K> keyType) {
        super(of.env, of.routed(new Node.Routing(partitioning, selector, asKey(keyType, of.env), null)), of.type);
        this.keyType = asKey(keyType, of.env);
        declaredKeyType = keyType;
    }

    private KeyedStream(KeyedStream<T, K> of, List<Node.Edge> edges) {
        super(of.env, edges, of.type);
        keyType = of.keyType;
        declaredKeyType = of.declaredKeyType;
    }

    @Override
    public KeyedStream<T, K> withRevisions() {
        return new KeyedStream<>(this, super.withRevisions().edges);
    }

    static <K> TypeInformation<K> asKey(TypeInformation<K> type, StreamExecutionEnvironment env) {
        return env.modes().flink() ? type.asExactKey() : type.asKey();
    }

    /** Turns each value into any number of results, with a function that has access to the key and to time. */
    public <R> SingleOutputStreamOperator<R> process(KeyedProcessFunction<K, T, R> function) {
        return transform(function, (f, value, out) -> f.processElement(value, out.context(), out));
    }

    /** Combines each value with its key's result so far, and emits the new result. */
    @Override
    public SingleOutputStreamOperator<T> reduce(ReduceFunction<T> function) {
        SingleOutputStreamOperator<T> results = map(new Reducer<>(function, new ValueStateDescriptor<>("reduced", type)));
        results.node.kind = FunctionKind.FUNCTION_KIND_ROLLING_AGGREGATE;
        return results.returns(type);
    }

    /**
     * Drops a value if another value with the same key occurred less than {@code ttl} earlier in event time. A dropped value also
     * restarts that period. The other values are emitted when the watermark reaches their timestamps, so the earliest value wins,
     * whatever the order of arrival.
     */
    public SingleOutputStreamOperator<T> distinct(Duration ttl) {
        BuiltIn.Builder operator = BuiltIn.newBuilder().setName("distinct")
                .putProperties("ttl-ms", Long.toString(Durations.positive("the time to live", ttl)));
        return BuiltInCall.<T, T>add(this, operator, List.of(), (value, fields) -> value).returns(type);
    }

    /** Puts the values of each key into windows of time. */
    public WindowedStream<T, K, TimeWindow> window(WindowAssigner windows) {
        return new WindowedStream<>(this, windows.toProto(), Batch::window);
    }

    /**
     * Makes tumbling windows as in Flink 1. They use event time, unless {@code setStreamTimeCharacteristic} says otherwise.
     */
    public WindowedStream<T, K, TimeWindow> timeWindow(Duration size) {
        return timeWindow(size, size);
    }

    /**
     * Makes sliding windows as in Flink 1. They use event time, unless {@code setStreamTimeCharacteristic} says otherwise.
     */
    public WindowedStream<T, K, TimeWindow> timeWindow(Duration size, Duration slide) {
        return window(env.processingTime ? SlidingProcessingTimeWindows.of(size, slide) : SlidingEventTimeWindows.of(size, slide));
    }

    /** Puts the values of each key into windows of a fixed count. */
    public WindowedStream<T, K, GlobalWindow> countWindow(long size) {
        return countWindow(size, size);
    }

    /** Makes a window of a key's last {@code size} values after every {@code slide} values. */
    public WindowedStream<T, K, GlobalWindow> countWindow(long size, long slide) {
        if (Math.min(size, slide) < 1 || Math.max(size, slide) > Integer.MAX_VALUE) {
            throw new IllegalArgumentException("the size and the slide of a window must be at least 1, and fit into an int");
        }
        return new WindowedStream<>(this, io.holdfast.simple.v1.WindowAssigner.newBuilder().setCount((int) size)
                .setCountSlide(slide == size ? 0 : (int) slide).build(), batch -> new GlobalWindow());
    }

    /** Begins a join of the values that have the same key and timestamps close to each other. */
    public <B> JoinedStreams<T, B> intervalJoin(KeyedStream<B, K> other) {
        return new JoinedStreams<>(this, other, JoinKind.JOIN_KIND_INTERVAL);
    }

    /** Begins a join of each value with the newest row for the value's key. */
    public <B> JoinedStreams<T, B> joinTable(KeyedStream<B, K> rows) {
        return new JoinedStreams<>(this, rows, JoinKind.JOIN_KIND_TABLE);
    }

    /** Begins a join of each value with the row that was current for the value's key at the value's timestamp. */
    public <B> JoinedStreams<T, B> joinTableAsOf(KeyedStream<B, K> rows) {
        return new JoinedStreams<>(this, rows, JoinKind.JOIN_KIND_TABLE_AS_OF);
    }

    /**
     * Begins a join of each value with the newest row of the table that {@code changes} updates. Unless {@code changes} is keyed,
     * each change's primary key is converted to the key type of this stream. A single column becomes a number or a string, and
     * several columns become a record.
     */
    public <B> JoinedStreams<T, B> joinTable(DataStream<Change<B>> changes, Class<B> rowType) {
        return JoinedStreams.ofChanges(this, keyed(changes), rowType, JoinKind.JOIN_KIND_TABLE);
    }

    /** Like {@link #joinTable(DataStream, Class)}, with the row that the key had at the value's time. */
    public <B> JoinedStreams<T, B> joinTableAsOf(DataStream<Change<B>> changes, Class<B> rowType) {
        return JoinedStreams.ofChanges(this, keyed(changes), rowType, JoinKind.JOIN_KIND_TABLE_AS_OF);
    }

    private <B> DataStream<Change<B>> keyed(DataStream<Change<B>> changes) {
        return changes instanceof KeyedStream<?, ?> ? changes : changes.keyBy(ChangeRows.keyAs(declaredKeyType), declaredKeyType);
    }

    /**
     * Returns the declared result type of a selector. A lambda's serialized form reveals the class, but not the class's type
     * arguments.
     */
    static <K> TypeInformation<K> keyTypeOf(KeySelector<?, K> selector) {
        Class<?> type = selector.getClass();
        if (!type.isSynthetic()) {
            return TypeInformation.ofType(Arrays.stream(type.getMethods()).filter(m -> m.getName().equals("getKey") && !m.isBridge())
                    .map(Method::getGenericReturnType).findAny().orElse(Object.class));
        }
        try {
            Method serialize = type.getDeclaredMethod("writeReplace");
            serialize.setAccessible(true);
            String signature = ((SerializedLambda) serialize.invoke(selector)).getInstantiatedMethodType();
            return TypeInformation.ofType(MethodType.fromMethodDescriptorString(signature, type.getClassLoader()).returnType());
        } catch (ReflectiveOperationException | java.lang.reflect.InaccessibleObjectException e) {
            throw new IllegalArgumentException("the type of the keys is not known: use keyBy(selector, type)", e);
        }
    }

    /** Throws unless both streams encode equal keys as the same bytes. */
    void checkKeysOf(DataStream<?> other) {
        if (!(other instanceof KeyedStream<?, ?> keyed) || !keyType.name().equals(keyed.keyType.name())) {
            throw new IllegalArgumentException("both streams need keys, of one type: name that type in keyBy(selector, type)");
        }
    }

    private static final class Reducer<T> extends RichMapFunction<T, T> {
        private final ReduceFunction<T> function;
        private final ValueStateDescriptor<T> descriptor;
        private transient ValueState<T> state;

        Reducer(ReduceFunction<T> function, ValueStateDescriptor<T> descriptor) {
            this.function = function;
            this.descriptor = descriptor;
        }

        @Override
        public void open(OpenContext openContext) {
            state = getRuntimeContext().getState(descriptor);
        }

        @Override
        public T map(T value) throws Exception {
            T before = state.value();
            T result = before == null ? value : function.reduce(before, value);
            state.update(result);
            return result;
        }
    }
}
