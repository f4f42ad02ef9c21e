package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.*;
import io.holdfast.types.Types;
import java.io.IOException;
import java.util.*;
import java.util.stream.Stream;

/** A function of a {@link LocalRunner}, with its keyed states and timers. */
final class LocalFunction implements LocalRunner.LocalStep {
    /** A value, an element of a list or an entry of a map, with the time when it was written. */
    private record Part(byte[] mapKey, byte[] value, long written) {}

    private record Timer(long time, ByteString key) {}

    private static final Comparator<Timer> BY_TIME =
            Comparator.comparingLong(Timer::time).thenComparing(Timer::key, ByteString.unsignedLexicographicalComparator());

    Task task;
    private final LocalRunner runner;
    private final Node node;
    private final Map<List<Object>, List<Part>> states = new HashMap<>();
    private final TreeSet<Timer> eventTimers = new TreeSet<>(BY_TIME);
    private final TreeSet<Timer> clockTimers = new TreeSet<>(BY_TIME);
    private Answer.Builder answer;

    LocalFunction(LocalRunner runner, Node node) throws Exception {
        this.runner = runner;
        this.node = node;
        open(Open.newBuilder());
    }

    private void open(Open.Builder open) throws Exception {
        task = new Task(node, open.setParallelism(1).build(), part -> answer.mergeFrom(part));
        call(Call.newBuilder().setKind(CallKind.CALL_KIND_OPEN));
    }

    void restart() throws Exception {
        List<ByteString> snapshot = call(Call.newBuilder().setKind(CallKind.CALL_KIND_SNAPSHOT)).getOperatorStatesList();
        task.close();
        open(Open.newBuilder().setRestored(true).addAllOperatorStates(snapshot));
    }

    private Answer call(Call.Builder call) throws Exception {
        answer = Answer.newBuilder();
        try {
            task.handle(call.setWatermark(runner.watermarks[node.index]).setProcessingTime(runner.clock()).build());
        } catch (Stage.Passed e) {
            throw (Exception) e.getCause();
        }
        return answer.build();
    }

    @Override
    public void take(int argument, LocalRunner.Row row) throws Exception {
        process(Call.newBuilder().setKind(CallKind.CALL_KIND_RECORDS).setArgument(argument), row);
    }

    @Override
    public void fire() throws Exception {
        while (true) {
            boolean event = !eventTimers.isEmpty() && eventTimers.first().time <= runner.watermarks[node.index];
            if (!event && (clockTimers.isEmpty() || clockTimers.first().time > runner.clock())) {
                return;
            }
            Timer due = (event ? eventTimers : clockTimers).pollFirst();
            process(Call.newBuilder().setKind(event ? CallKind.CALL_KIND_EVENT_TIMERS : CallKind.CALL_KIND_PROCESSING_TIMERS),
                    new LocalRunner.Row(due.key, null, due.time, null, null));
        }
    }

    private void process(Call.Builder call, LocalRunner.Row row) throws Exception {
        Records.Builder records = Records.newBuilder().setCount(1).addTimestamps(row.time())
                .setValues(ColumnWriter.of(row.value())).setRights(ColumnWriter.of(row.right()));
        if (row.window() != null) {
            records.addWindowStarts(row.window().getStart()).addWindowEnds(row.window().getEnd());
        }
        if (row.key() != null) {
            records.setKeys(ColumnWriter.of(row.key().toByteArray()));
            call.setKeys(records.getKeys()).addKeyIndexes(0);
            for (int i = 0; i < task.declared.getStatesCount(); i++) {
                call.addStates(ColumnWriter.of(read(i, row.key())));
            }
        }
        Answer result = call(call.setRecords(records));
        for (Changes changes : result.getChangesList()) {
            write(changes, parts(changes.getState(), row.key()));
        }
        for (int i = 0; i < result.getTimers().getTimesCount(); i++) {
            Timer timer = new Timer(result.getTimers().getTimes(i), row.key());
            switch (result.getTimers().getOperations(i)) {
                case TIMER_OPERATION_SET_EVENT -> eventTimers.add(timer);
                case TIMER_OPERATION_DELETE_EVENT -> eventTimers.remove(timer);
                case TIMER_OPERATION_SET_PROCESSING -> clockTimers.add(timer);
                default -> clockTimers.remove(timer);
            }
        }
        for (Output output : result.getOutputsList()) {
            emit(output, row);
        }
    }

    private void emit(Output output, LocalRunner.Row cause) throws Exception {
        Records records = output.getRecords();
        ColumnReader keys = new ColumnReader(records.getKeys());
        ColumnReader values = new ColumnReader(records.getValues());
        for (int i = 0; i < records.getCount(); i++) {
            runner.emit(node.index, output.getOutput(), new LocalRunner.Row(
                    records.hasKeys() && keys.get(i, Types.BYTES) != null ? ByteString.copyFrom(keys.get(i, Types.BYTES)) : null,
                    records.hasValues() ? values.get(i, Types.BYTES) : cause.value(),
                    records.getTimestampsCount() > 0 ? records.getTimestamps(i) : cause.time(), null, null));
        }
    }

    private List<Part> parts(int state, ByteString key) {
        long ttl = task.declared.getStates(state).getTtlMs();
        List<Part> parts = states.computeIfAbsent(List.of(state, key), any -> new ArrayList<>());
        parts.removeIf(part -> ttl > 0 && part.written + ttl <= runner.clock());
        return parts;
    }

    private byte[] read(int state, ByteString key) throws IOException {
        List<byte[]> flat = parts(state, key).stream().flatMap(p -> Stream.of(p.mapKey, p.value)).filter(Objects::nonNull).toList();
        StateKind kind = task.declared.getStates(state).getKind();
        boolean many = kind == StateKind.STATE_KIND_LIST || kind == StateKind.STATE_KIND_MAP;
        return flat.isEmpty() ? null : many ? Port.BYTES_LIST.encode(flat) : flat.get(0);
    }

    private void write(Changes changes, List<Part> parts) throws IOException {
        ColumnReader mapKeys = new ColumnReader(changes.getMapKeys());
        ColumnReader values = new ColumnReader(changes.getValues());
        for (int i = 0; i < changes.getKeyIndexesCount(); i++) {
            Operation operation = changes.getOperationsCount() == 0 ? Operation.OPERATION_SET : changes.getOperations(i);
            Part part = new Part(mapKeys.get(i, Types.BYTES), values.get(i, Types.BYTES), runner.clock());
            parts.removeIf(old -> operation == Operation.OPERATION_SET || part.mapKey != null && Arrays.equals(old.mapKey, part.mapKey));
            if (part.value != null) {
                parts.add(part);
            }
        }
    }
}
