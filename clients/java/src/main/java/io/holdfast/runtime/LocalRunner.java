package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.*;
import io.holdfast.time.TimeWindow;
import io.holdfast.types.Types;
import java.util.*;

/** Does for a test what a node does for a plan, in memory and with one record at a time. */
public final class LocalRunner {
    /** A record between steps. Its window is null unless it is the result of one, its right side unless it is a pair. */
    record Row(ByteString key, byte[] value, long time, TimeWindow window, byte[] right) {}

    /** A step with inputs. */
    interface LocalStep {
        void take(int argument, Row row) throws Exception;

        /** Does what is due by the step's watermark and the clock. */
        void fire() throws Exception;
    }

    final Graph graph;
    final List<Step> steps;
    /** By step: time passes in one after the other. */
    final long[] watermarks;
    private final Map<Integer, LocalStep> running = new TreeMap<>();
    private final List<LocalFunction> functions = new ArrayList<>();
    private long clock;
    private Row emitted;

    public LocalRunner(Graph graph) throws Exception {
        this.graph = graph;
        steps = graph.compile();
        watermarks = steps.stream().mapToLong(any -> Long.MIN_VALUE).toArray();
        for (int i = 0; i < steps.size(); i++) {
            switch (steps.get(i).getKindCase()) {
                case FUNCTION -> {
                    functions.add(new LocalFunction(this, graph.head(i)));
                    running.put(i, functions.get(functions.size() - 1));
                }
                case WINDOW, JOIN -> running.put(i, new LocalWindows(this, i));
                case ELSEWHERE -> throw new UnsupportedOperationException("an operator that is elsewhere needs a cluster");
                default -> { } // sources and Kafka sinks
            }
        }
        for (int i = 0; i < steps.size(); i++) {
            Records given = steps.get(i).getGivenSource().getRecords();
            ColumnReader values = new ColumnReader(given.getValues());
            for (int row = 0; row < given.getCount(); row++) {
                emit(i, 0, new Row(null, values.get(row, Types.BYTES), 0, null, null));
                advance(Long.MIN_VALUE, clock);
            }
        }
    }

    public long clock() {
        return clock;
    }

    public void send(Node source, byte[] value, long time) throws Exception {
        for (int i = 0; i < steps.size(); i++) {
            if (graph.head(i).original == source) {
                emit(i, 0, new Row(null, value, time, null, null));
            }
        }
        advance(Long.MIN_VALUE, clock);
    }

    public void advance(long watermark, long now) throws Exception {
        clock = now;
        for (Map.Entry<Integer, LocalStep> step : running.entrySet()) {
            watermarks[step.getKey()] = Math.max(watermarks[step.getKey()], watermark);
            step.getValue().fire();
        }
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
            throw new IllegalStateException("a function has failed in close", e);
        }
    }

    /** The accumulator that the function of a step makes of a list of values. */
    byte[] fold(int step, byte[] values) throws Exception {
        running.get(step).take(0, new Row(null, values, 0, null, null));
        return emitted.value();
    }

    void emit(int from, int output, Row row) throws Exception {
        emitted = row;
        for (Map.Entry<Integer, LocalStep> step : running.entrySet()) {
            for (Input input : steps.get(step.getKey()).getInputsList()) {
                if (input.getStep() == from && input.getOutput() == output) {
                    step.getValue().take(input.getArgument(), row);
                }
            }
        }
    }
}
