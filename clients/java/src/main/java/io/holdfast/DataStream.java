package io.holdfast;

import io.holdfast.connectors.CommittedSink;
import io.holdfast.connectors.RowSink;
import io.holdfast.functions.*;
import io.holdfast.kafka.JsonSerializationSchema;
import io.holdfast.kafka.KafkaRecordSerializationSchema;
import io.holdfast.kafka.KafkaSink;
import io.holdfast.kafka.ProducerRecord;
import io.holdfast.runtime.ChangeRows;
import io.holdfast.runtime.Node;
import io.holdfast.runtime.Printer;
import io.holdfast.runtime.RowEncoder;
import io.holdfast.runtime.SchemaContext;
import io.holdfast.simple.v1.*;
import io.holdfast.state.MapStateDescriptor;
import io.holdfast.state.StateDescriptor;
import io.holdfast.time.*;
import io.holdfast.time.WindowAssigner;
import io.holdfast.types.Fields;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.time.Duration;
import java.util.*;

/** A stream of values of one type. Each method adds an operator to the job, and leaves this stream unchanged. */
public class DataStream<T> {
    final StreamExecutionEnvironment env;
    final List<Node.Edge> edges;
    TypeInformation<T> type;

    DataStream(StreamExecutionEnvironment env, List<Node.Edge> edges, TypeInformation<T> type) {
        this.env = env;
        this.edges = edges;
        this.type = type;
    }

    /** Turns each value into one result. */
    public <R> SingleOutputStreamOperator<R> map(MapFunction<T, R> function) {
        return transform(FunctionKind.FUNCTION_KIND_MAP, function, (f, value, out) -> out.collect(f.map(value)));
    }

    /** Turns each value into one result of the given type. */
    public <R> SingleOutputStreamOperator<R> map(MapFunction<T, R> function, TypeInformation<R> resultType) {
        return map(function).returns(resultType);
    }

    /** Turns each value into any number of results. */
    public <R> SingleOutputStreamOperator<R> flatMap(FlatMapFunction<T, R> function) {
        return transform(FunctionKind.FUNCTION_KIND_MAP, function, FlatMapFunction::flatMap);
    }

    /** Turns each value into any number of results of the given type. */
    public <R> SingleOutputStreamOperator<R> flatMap(FlatMapFunction<T, R> function, TypeInformation<R> resultType) {
        return flatMap(function).returns(resultType);
    }

    /**
     * Keeps the values for which the function returns true. Of a stream of changes, a function that looks into the new row selects
     * rows: a row that is deleted or stops matching is deleted downstream. To find that out, the filter also calls the function with
     * changes that it makes up. Any other function selects events, as does every function after {@link #asEvents} or with keyed state.
     */
    public SingleOutputStreamOperator<T> filter(FilterFunction<T> function) {
        boolean ofRows = !edges.stream().allMatch(edge -> edge.from().emitsEvents());
        return this.<FilterFunction<T>, T>transform(FunctionKind.FUNCTION_KIND_FILTER, function, (f, value, out) -> {
            if (ofRows && ChangeRows.replacesRow(value) && !out.hasKeyedState()) {
                ChangeRows.filter(f, value, out);
            } else if (f.filter(value)) {
                out.collect(value);
            }
        }).returns(type);
    }

    /**
     * Declares that each value is an event of its own, and does not update or delete a row. After this call, a filter only drops
     * values, and windows, joins and rolling aggregates accept changes.
     */
    public SingleOutputStreamOperator<T> asEvents() {
        SingleOutputStreamOperator<T> events = passedOn();
        events.node.kind = FunctionKind.FUNCTION_KIND_EVENTS;
        return events;
    }

    /** Turns each value into any number of results, with a function that has access to time and side outputs. */
    public <R> SingleOutputStreamOperator<R> process(ProcessFunction<T, R> function) {
        return transform(FunctionKind.FUNCTION_KIND_MAP, function, (f, value, out) -> f.processElement(value, out.context(), out));
    }

    /** Sends each value to the subtask that owns the value's key. The type of the keys is the selector's declared result. */
    public <K> KeyedStream<T, K> keyBy(KeySelector<T, K> selector) {
        return keyBy(selector, KeyedStream.keyTypeOf(selector));
    }

    /** Sends each value to the subtask that owns the value's key. The key is of the given type. */
    public <K> KeyedStream<T, K> keyBy(KeySelector<T, K> selector, TypeInformation<K> keyType) {
        return new KeyedStream<>(this, Partitioning.PARTITIONING_BY_KEY, selector, keyType);
    }

    /**
     * Keys a stream of tuples by the field at the given zero-based position. Unlike in Flink 1, the key is the field itself and
     * not a tuple.
     */
    public KeyedStream<T, Object> keyBy(int position) {
        return keyBy(value -> Fields.get(value, Fields.at(position)), Types.ANY);
    }

    /** Keys a stream whose topic is already partitioned by this key. No value moves between subtasks. */
    public <K> KeyedStream<T, K> keyByCoPartitioned(KeySelector<T, K> selector) {
        return new KeyedStream<>(this, Partitioning.PARTITIONING_CO_PARTITIONED, selector, KeyedStream.keyTypeOf(selector));
    }

    /** Distributes the values round-robin among the subtasks of the next operator. */
    public DataStream<T> rebalance() {
        return new DataStream<>(env, routed(new Node.Routing(Partitioning.PARTITIONING_REBALANCE, null, null, null)), type);
    }

    /**
     * Sends each value to all subtasks. The descriptors declare the broadcast states for the function that processes the
     * connected streams.
     */
    public BroadcastStream<T> broadcast(MapStateDescriptor<?, ?>... states) {
        return new BroadcastStream<>(this, List.of(states));
    }

    /** Sends each value to the subtask that the partitioner chooses for the value's key. */
    public <K> DataStream<T> partitionCustom(Partitioner<K> partitioner, KeySelector<T, K> selector) {
        return new DataStream<>(env, routed(new Node.Routing(Partitioning.PARTITIONING_CUSTOM, selector, null, partitioner)), type);
    }

    /** Merges this stream and the given streams into one unkeyed stream. */
    @SafeVarargs
    public final DataStream<T> union(DataStream<T>... others) {
        DataStream<T> all = new DataStream<>(env, new ArrayList<>(unkeyed()), type);
        for (DataStream<T> other : others) {
            all.edges.addAll(other.unkeyed());
            all.type = type.equals(other.type) ? all.type : TypeInformation.ofType(Object.class);
        }
        return all;
    }

    /** Connects this stream with one of another type, for a function that processes both. */
    public <B> ConnectedStreams<T, B> connect(DataStream<B> other) {
        return new ConnectedStreams<>(this, other);
    }

    /** Begins a join of the values that have the same key and window. */
    public <B> JoinedStreams<T, B> join(DataStream<B> other) {
        return new JoinedStreams<>(this, other, JoinKind.JOIN_KIND_WINDOW);
    }

    /** Puts all values into windows, in one subtask. */
    public WindowedStream<T, Integer, TimeWindow> windowAll(WindowAssigner windows) {
        return keyBy(any -> 0, Types.INT).window(windows).inOneSubtask();
    }

    /** Puts all values into windows of a fixed count, in one subtask. */
    public WindowedStream<T, Integer, GlobalWindow> countWindowAll(long size) {
        return keyBy(any -> 0, Types.INT).countWindow(size).inOneSubtask();
    }

    /**
     * Sets the event time and watermarks of the source. Only stateless functions, such as map and filter, may come before
     * this call.
     */
    public SingleOutputStreamOperator<T> assignTimestampsAndWatermarks(WatermarkStrategy<T> strategy) {
        if (edges.size() > 1) { // each source of a union has its own watermark
            List<Node.Edge> timed = new ArrayList<>();
            edges.forEach(edge -> timed.addAll(new DataStream<>(env, List.of(edge), type).assignTimestampsAndWatermarks(strategy).edges));
            return new DataStream<>(env, timed, type).passedOn();
        }
        SingleOutputStreamOperator<T> same = passedOn();
        same.node.follows = edges.get(0).from();
        return same.timed(strategy, same.node);
    }

    /** Sets the event time and watermarks of the source, using the Flink 1 API. */
    public SingleOutputStreamOperator<T> assignTimestampsAndWatermarks(BoundedOutOfOrdernessTimestampExtractor<T> extractor) {
        // A strategy's watermark lags one millisecond more than an extractor's watermark, so subtract that millisecond.
        Duration bound = Duration.ofMillis(Math.max(extractor.getMaxOutOfOrdernessInMillis() - 1, 0));
        return assignTimestampsAndWatermarks(WatermarkStrategy.<T>forBoundedOutOfOrderness(bound)
                .withTimestampAssigner((value, recordTime) -> extractor.extractTimestamp(value)));
    }

    private SingleOutputStreamOperator<T> passedOn() {
        return this.<Class<?>, T>transform(Void.class, (f, value, out) -> out.collect(value)).returns(type);
    }

    /**
     * Delays each value until the value can no longer change, and then emits it once. Results for a consumer that cannot take them
     * back wait for the data by default. Use this operator to wait for the end of a window's allowed lateness or early results too,
     * or on one branch of a window whose other branch, such as an upsert table, should follow the clock. The operator drops any
     * value that is withdrawn, and emits all remaining values at the end of the input.
     */
    public SingleOutputStreamOperator<T> finalResults() {
        return finalResults(Duration.ZERO);
    }

    /**
     * Like {@link #finalResults()}, but emits a value {@code longestWait} after the clock has closed its window; zero means no
     * limit. So the last window of a silent input has a result. If the result changes after that, its new version is emitted too,
     * and the job reports the late change.
     *
     * <p>The event-time timers of the functions downstream wait for the data only that long too. For that purpose, the operator
     * may follow a source directly.
     */
    public SingleOutputStreamOperator<T> finalResults(Duration longestWait) {
        if (longestWait.isNegative()) {
            throw new IllegalArgumentException("the longest wait must not be negative, but is " + longestWait);
        }
        Node step = env.graph.add(new Node(List.of(new Node.Argument(routed(Node.Routing.FORWARD), type, null))));
        step.step.setFinal(io.holdfast.simple.v1.Final.newBuilder().setLongestWaitMs(longestWait.toMillis()));
        return env.behind(step, type);
    }

    /**
     * Asks for the results of a window or a join as soon as the clock closes it, and again whenever they change. The request lasts
     * through keyBy and stateless functions. By default, Kafka, keyed functions and other consumers that cannot take a result back
     * get it once, when records show that it is complete. Files and tables without a key always wait.
     */
    public DataStream<T> withRevisions() {
        List<Node.Edge> marked = edges.stream().map(edge -> new Node.Edge(edge.from(), edge.tag(), edge.routing(), true)).toList();
        return new DataStream<>(env, marked, type);
    }

    /** Declares an operator whose function another program supplies. On a keyed stream, the operator may use the given states. */
    public <R> SingleOutputStreamOperator<R> elsewhere(String uid, TypeInformation<T> in, TypeInformation<R> out,
            StateDescriptor<?>... states) {
        Node step = env.graph.add(new Node(List.of(new Node.Argument(edges, in.asPlain(), null))));
        step.step.setUid(uid).setElsewhere(Elsewhere.newBuilder().setInputType(in.name()).setOutputType(out.name())
                .addAllStates(Arrays.stream(states).map(StateDescriptor::toProto).toList()));
        return env.behind(step, out);
    }

    /** Writes each value as a line of standard output. With several subtasks, the line starts with the subtask's number. */
    public DataStreamSink<T> print() {
        return print("");
    }

    /** Writes each value as a line of standard output that starts with the given name. */
    public DataStreamSink<T> print(String name) {
        return print(name, false);
    }

    /** Writes each value as a line of standard error. */
    public DataStreamSink<T> printToErr() {
        return print("", true);
    }

    private DataStreamSink<T> print(String name, boolean stdErr) {
        SingleOutputStreamOperator<byte[]> lines = transform(Printer.FORMAT, (f, value, out) -> out.collect(f.map(value)));
        lines.node.follows = edges.get(0).from();
        lines.node.onlyReads = true;
        return new DataStreamSink<>(lines.returns(Types.BYTES).addSink(new Printer(name, stdErr)).step(), lines.node);
    }

    /** Gives each value to a function, at least once. */
    public DataStreamSink<T> addSink(SinkFunction<T> function) {
        DataStream<T> values = new DataStream<>(env, unkeyed(), type);
        Node node = values.transform(function, (f, value, out) -> f.invoke(value, out.context()::timestamp)).node;
        node.declare(f -> f.setSink(true));
        node.follows = edges.get(0).from();
        return new DataStreamSink<>(node, node);
    }

    /** Writes the values to a sink of one of the kinds that {@link Sink} lists. */
    public DataStreamSink<T> sinkTo(Sink<T> sink) {
        if (sink instanceof KafkaSink<T> kafka) {
            return sinkTo(kafka);
        } else if (sink instanceof RowSink<T> rows) {
            Node encoder = this.<RowEncoder, ProducerRecord<byte[], byte[]>>transform(new RowEncoder(rows.toProto()),
                    RowEncoder::encode).node;
            encoder.onlyReads = true;
            return sinkAfter(encoder, Step.newBuilder().setConnectorSink(rows.toProto()));
        } else if (sink instanceof PrintSink<T> lines) {
            return print(lines.name(), lines.stdErr());
        } else if (sink instanceof DiscardingSink<T> nowhere) {
            return this.<Class<?>, T>transform(Void.class, (f, value, out) -> { }).returns(type).addSink(nowhere);
        }
        throw new IllegalArgumentException("expected a KafkaSink, FileSink, PostgresSink, ConnectorSink, PrintSink or DiscardingSink, "
                + "but got " + sink + ": give a function of your own to sinkCommitted or addSink");
    }

    /** Writes the values to Kafka. */
    public DataStreamSink<T> sinkTo(KafkaSink<T> to) {
        KafkaSink<T> sink = to.in(env.modes());
        SingleOutputStreamOperator<Object> records = transform(sink.getRecordSerializer(), (f, value, out) -> {
            Object record = f.serialize(value, out.sinkContext(), out.context().timestamp());
            if (record != null) {
                out.collect(record);
            }
        });
        records.node.onlyReads = sink.getRecordSerializer() instanceof KafkaRecordSerializationSchema.Builder<T> built
                && built.keys() == null && built.values() instanceof JsonSerializationSchema<?>;
        records.node.opener = (f, stage) ->
                ((KafkaRecordSerializationSchema<?>) f).open(new SchemaContext(stage.modes()), stage.sinkContext());
        return sinkAfter(records.node, Step.newBuilder().setKafkaSink(sink.toProto()));
    }

    /**
     * Gives the values to a function in batches, each after the checkpoint that covers the batch has completed. One process of
     * the job gets all batches, in order. A target that recognizes the id of a batch gets each value exactly once.
     */
    public DataStreamSink<T> sinkCommitted(CommittedSink<T> function) {
        Node step = env.graph.add(new Node(List.of(new Node.Argument(unkeyed(), type, null))));
        step.step.setConnectorSink(ConnectorSink.newBuilder().setConnector("program"));
        step.committed = Objects.requireNonNull(function, "the function is null");
        step.follows = edges.get(0).from();
        return new DataStreamSink<>(step, step);
    }

    /** Adds a node-side sink after {@code encoder}, the function that turns this stream into the sink's records. */
    private DataStreamSink<T> sinkAfter(Node encoder, Step.Builder sink) {
        encoder.follows = edges.get(0).from();
        Node step = env.graph.add(new Node(List.of(
                new Node.Argument(List.of(new Node.Edge(encoder, null, Node.Routing.FORWARD)), null, null))));
        step.step.mergeFrom(sink.build());
        step.follows = encoder;
        return new DataStreamSink<>(step, encoder);
    }

    <F, R> SingleOutputStreamOperator<R> transform(F function, Node.Logic<F, T, R> logic) {
        Node node = env.graph.add(new Node(List.of(argument())).calls(function, List.of(logic)));
        return new SingleOutputStreamOperator<>(env, node, node);
    }

    <F, R> SingleOutputStreamOperator<R> transform(FunctionKind kind, F function, Node.Logic<F, T, R> logic) {
        SingleOutputStreamOperator<R> results = transform(function, logic);
        results.node.kind = kind;
        return results;
    }

    Node.Argument argument() {
        return new Node.Argument(edges, type, null);
    }

    List<Node.Edge> routed(Node.Routing routing) {
        return edges.stream().map(edge -> new Node.Edge(edge.from(), edge.tag(), routing, edge.revisions())).toList();
    }

    private List<Node.Edge> unkeyed() {
        // For a keyed stream, insert a pass-through function, so that each value stays in the subtask that owns the value's key.
        return this instanceof KeyedStream<?, ?> ? passedOn().edges : edges;
    }
}
