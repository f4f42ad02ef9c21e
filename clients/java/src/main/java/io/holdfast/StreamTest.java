package io.holdfast;

import io.holdfast.functions.SinkFunction;
import io.holdfast.runtime.LocalRunner;
import io.holdfast.state.*;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.time.Duration;
import java.util.*;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/**
 * Runs a job in the calling thread, without a cluster, at parallelism 1. Time passes only when the test advances it. If a
 * function throws and no policy handles the exception, the test's current call rethrows the exception. Build the whole job before
 * sending the first value. If the test cannot give the result that a cluster would give, it throws an {@link
 * UnsupportedOperationException} that explains why.
 */
public final class StreamTest implements AutoCloseable {
    /** A source to which the test sends values. */
    public final class Input<T> {
        private final SingleOutputStreamOperator<T> stream = env.fromData(List.of());

        private Input() {}

        /** Returns the stream of the values that are sent. */
        public DataStream<T> stream() {
            return stream;
        }

        /** Sends a value with this timestamp, in ms, and returns when all its effects have happened. */
        public void send(T value, long timestamp) throws Exception {
            runner().send(stream.node.input().from(), Types.ANY.encode(value), timestamp);
        }

        /** Sends a value whose timestamp is the test clock's current time. */
        public void send(T value) throws Exception {
            send(value, runner().clock());
        }
    }

    /**
     * Holds the list of results. This record is not serializable, so copies of the sink share the record and add to the test's
     * list.
     */
    private record Results<T>(List<T> values) {}

    /** Not serializable either. */
    private final class Standing<T> extends AbstractList<T> {
        private final List<T> values = new ArrayList<>();
        private final List<BooleanSupplier> withdrawn = new ArrayList<>();

        void note(T value) {
            values.add(value);
            withdrawn.add(runner == null ? () -> false : runner.whetherWithdrawn());
        }

        private List<T> left() {
            return IntStream.range(0, values.size()).filter(i -> !withdrawn.get(i).getAsBoolean()).mapToObj(values::get).toList();
        }

        @Override
        public T get(int index) {
            return left().get(index);
        }

        @Override
        public int size() {
            return left().size();
        }
    }

    private final StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
    private LocalRunner runner;

    /**
     * Returns the environment of the job. Values given to {@code fromData} are processed first. Kafka sources and node-side sinks
     * do nothing.
     */
    public StreamExecutionEnvironment env() {
        return env;
    }

    /** A new source. */
    public <T> Input<T> input() {
        return new Input<>();
    }

    /** Returns a list to which the values of the stream are added as they come. */
    public <T> List<T> output(DataStream<T> stream) {
        Results<T> results = new Results<>(Collections.synchronizedList(new ArrayList<>()));
        stream.withRevisions().addSink(new SinkFunction<>() {
            @Override
            public void invoke(T value) {
                results.values.add(value);
            }
        });
        return results.values;
    }

    /**
     * Returns a view of the stream's values so far, without those that have been withdrawn. An upsert table would contain these
     * values.
     */
    public <T> List<T> standing(DataStream<T> stream) {
        Standing<T> standing = new Standing<>();
        stream.withRevisions().addSink(new SinkFunction<>() {
            @Override
            public void invoke(T value) {
                standing.note(value);
            }
        });
        return standing;
    }

    /** Moves event time to this watermark, in ms. {@code Long.MAX_VALUE} is the end of the input. */
    public void watermark(long time) throws Exception {
        runner().advance(time, time, runner().clock());
    }

    /**
     * Advances the watermark as the clock does while the input is silent. It fires no timers, and closes the windows whose results
     * can be replaced, as those of {@link #output} can. A value that is sent later for such a window revises the window's result.
     * Revisions stop once {@link #watermark} has also passed the window.
     */
    public void idleUntil(long time) throws Exception {
        runner().advance(time, Long.MIN_VALUE, runner().clock());
    }

    /** Returns the exceptions of the records that were skipped or became dead letters so far. */
    public List<Exception> failures() throws Exception {
        return List.copyOf(runner().failures);
    }

    /**
     * Returns the metrics of all functions since the last restart, keyed by their dot-separated groups and names. A histogram
     * appears as NAME.count and NAME.sum. Metrics of the same name in several functions are added up.
     */
    public Map<String, Double> metrics() throws Exception {
        return runner().metrics();
    }

    /**
     * Returns what the operator with this uid has stored for a key: a value, the result of a reducing state, or the accumulator of an
     * aggregating state. The result is null if the key has none; the descriptor's default does not apply.
     */
    public <V> V state(String uid, StateDescriptor<V> state, Object key) throws Exception {
        byte[] stored = stored(uid, state, key);
        return stored == null ? null : state.getType().asExact().decode(stored);
    }

    /** Returns the elements that the operator with this uid has stored for a key. */
    public <V> List<V> state(String uid, ListStateDescriptor<V> state, Object key) throws Exception {
        byte[] stored = stored(uid, state, key);
        return stored == null ? List.of() : state.getType().asExact().asList().decode(stored);
    }

    /** Returns the entries that the operator with this uid has stored for a key. */
    public <M, V> Map<M, V> state(String uid, MapStateDescriptor<M, V> state, Object key) throws Exception {
        byte[] stored = stored(uid, state, key);
        TypeInformation<M> mapKeys = env.modes().flink() ? state.getKeyType().asExact() : state.getKeyType().asPlain();
        return stored == null ? Map.of() : MapQuery.decoder(mapKeys, state.getType().asExact()).decode(stored, 0, stored.length);
    }

    private byte[] stored(String uid, StateDescriptor<?> state, Object key) throws Exception {
        return runner().stored(uid, state.toProto().getName(), key);
    }

    /** Advances the clock that timers, windows and times to live use. The clock starts at 0. */
    public void advance(Duration time) throws Exception {
        runner().advance(Long.MIN_VALUE, Long.MIN_VALUE, runner().clock() + time.toMillis());
    }

    /** Simulates a restart: takes a checkpoint, and continues from it with new copies of the functions. */
    public void restart() throws Exception {
        runner().restart();
    }

    /** Closes the functions. */
    @Override
    public void close() {
        if (runner != null) {
            runner.close();
        }
    }

    private LocalRunner runner() throws Exception {
        if (runner == null) {
            runner = new LocalRunner(env.finished());
        }
        return runner;
    }
}
