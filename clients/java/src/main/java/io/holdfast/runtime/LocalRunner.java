package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.JoinKind;
import io.holdfast.simple.v1.Records;
import io.holdfast.simple.v1.Step;
import io.holdfast.time.Revision;
import io.holdfast.time.TimeWindow;
import io.holdfast.types.Types;
import java.io.IOException;
import java.util.*;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/** Runs a plan for a test as a node would, in memory and one record at a time. */
public final class LocalRunner {
    /**
     * A record between steps. {@code window} and {@code revision} are set only for window results, and {@code right} only for
     * joined pairs.
     */
    record Row(ByteString key, byte[] value, long time, TimeWindow window, byte[] right, Revision revision, LocalLabel label) {
        Row(ByteString key, byte[] value, long time) {
            this(key, value, time, null, null, null, LocalLabel.PLAIN);
        }

        Row with(LocalLabel other) {
            return new Row(key, value, time, window, right, revision, other);
        }
    }

    /** A step with inputs. */
    interface LocalStep {
        void take(int argument, Row row) throws Exception;

        /** Removes the withdrawn records, before the step's time advances. */
        default void settle() throws Exception {}

        /** Fires whatever is due by the step's watermark and the clock. */
        default void fire() throws Exception {}
    }

    /** How much longer than the holds before it a function's watermark waits, in ms, so that held records come before the timers. */
    private static final long TIME_WAIT_MARGIN = 1000;

    /** The exceptions of the records that were skipped or became dead letters. */
    public final List<Exception> failures = new ArrayList<>();
    final Graph graph;
    final List<Step> steps;
    final boolean strict;
    /** The watermark of each step. Time advances in one step at a time. */
    final long[] watermarks;
    final long[] dataTimes;
    final LocalLags lags;
    /** Set if the watermark of the firing step has just advanced. */
    boolean risen;
    /** The label of the record that a function is processing. */
    LocalLabel label = LocalLabel.PLAIN;
    /**
     * Set if the current record has changed state or gone to several steps. Unlike a node, this runner cannot undo such effects.
     */
    boolean hasEffects;
    private final Map<Integer, LocalStep> running = new TreeMap<>();
    private final List<LocalFunction> functions = new ArrayList<>();
    private final List<LocalEdge> edges = new ArrayList<>();
    /** The watermark of the sources, by the time of the clock. */
    private final TreeMap<Long, Long> sourceWatermarks = new TreeMap<>(Map.of(Long.MIN_VALUE, Long.MIN_VALUE));
    private long clock;
    private Row emitted;

    public LocalRunner(Graph graph) throws Exception {
        this.graph = graph;
        steps = graph.compile();
        if (!graph.committedSinks().isEmpty()) {
            throw new UnsupportedOperationException("a sink of committed output needs a cluster: use output(stream) in its place");
        }
        strict = graph.modes.strictTime();
        watermarks = steps.stream().mapToLong(any -> Long.MIN_VALUE).toArray();
        dataTimes = watermarks.clone();
        lags = new LocalLags(steps, strict);
        for (int i = 0; i < steps.size(); i++) {
            switch (steps.get(i).getKindCase()) {
                case FUNCTION -> {
                    functions.add(new LocalFunction(this, graph.head(i)));
                    running.put(i, functions.get(functions.size() - 1));
                }
                case WINDOW -> running.put(i, new LocalWindows(this, i));
                case JOIN -> running.put(i, joinOf(i));
                case FINAL -> running.put(i, forwarder(i));
                case ELSEWHERE -> throw new UnsupportedOperationException("an operator that runs in another program needs a cluster");
                case BUILT_IN -> throw new UnsupportedOperationException(
                        "the operator " + steps.get(i).getBuiltIn().getName() + " is built into the nodes, and needs a cluster");
                case CONNECTOR_SOURCE, PROGRAM_SOURCE -> throw new UnsupportedOperationException(
                        "a file source or a source of your own needs a cluster: use input() or fromData in its place");
                default -> { } // other sources, and sinks of the nodes
            }
        }
        running.forEach((to, step) -> steps.get(to).getInputsList().forEach(input -> edges.add(new LocalEdge(this, to, input, step))));
        // As on a cluster, tables are read before the values that are joined with them.
        for (int i : IntStream.range(0, steps.size()).boxed().sorted(Comparator.comparing(step -> !feedsTable(step))).toList()) {
            Records given = steps.get(i).getGivenSource().getRecords();
            ColumnReader values = new ColumnReader(given.getValues());
            for (int row = 0; row < given.getCount(); row++) {
                begin(i, new Row(null, values.get(row, Types.BYTES), 0));
                advance(Long.MIN_VALUE, Long.MIN_VALUE, clock);
            }
        }
    }

    /** Returns what a key has in a state of the function with this uid, as a call would carry it, or null. */
    public byte[] stored(String uid, String state, Object key) throws IOException {
        List<String> uids = steps.stream().map(Step::getUid).toList();
        if (!(running.get(uids.indexOf(uid)) instanceof LocalFunction function)) {
            throw new IllegalArgumentException("the job has no function with the uid " + uid + "; its operators are " + uids);
        }
        return function.stored(state, key);
    }

    private LocalStep forwarder(int index) {
        return (argument, row) -> emit(index, 0, row);
    }

    private LocalStep joinOf(int index) {
        return switch (steps.get(index).getJoin().getKind()) {
            case JOIN_KIND_WINDOW -> new LocalWindows(this, index);
            case JOIN_KIND_INTERVAL -> new LocalIntervalJoin(this, index);
            default -> new LocalTableJoin(this, index);
        };
    }

    private boolean feedsTable(int from) {
        return IntStream.range(from, steps.size()).anyMatch(i -> steps.get(i).getInputsList().stream().anyMatch(in -> in.getStep() == from
                && (in.getArgument() == 1 && steps.get(i).getJoin().getKind() == JoinKind.JOIN_KIND_TABLE || feedsTable(i))));
    }

    /** Returns the metrics of all functions, as {@code StreamTest.metrics} describes them. */
    public Map<String, Double> metrics() {
        Map<String, Double> values = new TreeMap<>();
        functions.stream().flatMap(f -> f.task.probe.report(0).stream()).flatMap(f -> f.getMetricsList().stream()).forEach(metric -> {
            String name = (metric.getGroup().isEmpty() ? "" : metric.getGroup() + ".") + metric.getName();
            if (metric.hasHistogram()) {
                metric.getHistogram().getCountsList().forEach(n -> values.merge(name + ".count", n.doubleValue(), Double::sum));
                values.merge(name + ".sum", metric.getHistogram().getSum(), Double::sum);
            } else {
                values.merge(name, metric.getCounter() + metric.getGauge(), Double::sum);
            }
        });
        return values;
    }

    /** Returns a supplier that reports whether the current record has been withdrawn since this call. */
    public BooleanSupplier whetherWithdrawn() {
        return label::isWithdrawn;
    }

    public long clock() {
        return clock;
    }

    public void send(Node source, byte[] value, long time) throws Exception {
        for (int i = 0; i < steps.size(); i++) {
            if (graph.head(i).original == source) {
                begin(i, new Row(null, value, time));
            }
        }
        advance(Long.MIN_VALUE, Long.MIN_VALUE, clock);
    }

    /** Advances the watermark, data time and the clock. None of them ever moves backward. */
    public void advance(long watermark, long dataTime, long now) throws Exception {
        if (strict && dataTime < watermark) {
            throw new IllegalStateException("in strict time, only records move event time: use watermark(time)");
        }
        clock = now;
        sourceWatermarks.put(now, Math.max(watermark, sourceWatermarks.lastEntry().getValue()));
        for (Map.Entry<Integer, LocalStep> step : running.entrySet()) {
            int index = step.getKey();
            long ownDataTime = Math.max(dataTimes[index], lags.dataTime(index, dataTime));
            long ownWatermark = lags.waitsForData[index]
                    ? lags.watermarkAt(index, ownDataTime) : Math.max(ownDataTime, sourceWatermark(index));
            for (LocalEdge edge : edges.stream().filter(one -> one.to == index).toList()) {
                edge.release(ownDataTime);
            }
            step.getValue().settle();
            risen = ownWatermark > watermarks[index];
            watermarks[index] = ownWatermark;
            dataTimes[index] = ownDataTime;
            step.getValue().fire();
        }
    }

    /** Returns the watermark of the sources. A function gets the one from before its wait for the data. */
    private long sourceWatermark(int index) {
        long wait = steps.get(index).hasFunction() ? lags.timeWait(index) : 0;
        return wait > clock ? Long.MIN_VALUE : sourceWatermarks.floorEntry(wait == 0 ? clock : clock - wait - TIME_WAIT_MARGIN).getValue();
    }

    public void restart() throws Exception {
        for (LocalFunction function : functions) {
            function.restart();
        }
    }

    public void close() {
        try {
            for (LocalFunction function : functions) {
                function.task.close();
            }
        } catch (Exception e) {
            throw new IllegalStateException("the close method of a function failed", e);
        }
    }

    /** Returns the accumulator that a step's function computes from a list of values. */
    byte[] fold(int step, byte[] values) throws Exception {
        hasEffects = true; // a node would have skipped only the failing value, when it arrived
        running.get(step).take(0, new Row(null, values, 0));
        return emitted.value();
    }

    void pair(int join, Row left, Row right, long time, LocalLabel label) throws Exception {
        ByteString key = (left == null ? right : left).key();
        begin(join, new Row(key, left == null ? null : left.value(), time, null, right == null ? null : right.value(), null, label));
    }

    /** Emits a record, a window's result or a pair, each of which can fail separately. */
    void begin(int from, Row row) throws Exception {
        boolean before = hasEffects;
        hasEffects = false;
        emit(from, 0, row);
        hasEffects = before;
    }

    void emit(int from, int output, Row row) throws Exception {
        emitted = row;
        List<LocalEdge> takers = edges.stream().filter(edge -> edge.input.getStep() == from && edge.input.getOutput() == output).toList();
        hasEffects |= takers.size() > 1;
        for (LocalEdge taker : takers) {
            taker.take(row);
        }
    }
}
