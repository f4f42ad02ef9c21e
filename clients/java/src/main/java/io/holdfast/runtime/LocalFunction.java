package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.*;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.*;
import java.util.stream.Stream;

/** A function of a {@link LocalRunner}, with its keyed states and timers. */
final class LocalFunction implements LocalRunner.LocalStep {
    /** A value, an element of a list or an entry of a map, with the time when it was written. */
    private record Part(byte[] mapKey, byte[] value, long written) {}

    private record Timer(long time, ByteString key, String name) {}

    /** A record that waits for an earlier timer of the same key. */
    private record Waiting(int argument, LocalRunner.Row row) {}

    private static final int TIMERS_AT_END = 1_000;
    private static final Comparator<Timer> BY_TIME =
            Comparator.comparingLong(Timer::time).thenComparing(Timer::key, ByteString.unsignedLexicographicalComparator())
                    .thenComparing(Timer::name);

    Task task;
    private final LocalRunner runner;
    private final Node node;
    /**
     * The index of the step whose watermark the function sees. For a window function, that is the window's step. Otherwise it is
     * the function's own step.
     */
    private final int timeOf;
    private final Map<List<Object>, List<Part>> states = new HashMap<>();
    private final TreeSet<Timer> eventTimers = new TreeSet<>(BY_TIME);
    private final TreeSet<Timer> clockTimers = new TreeSet<>(BY_TIME);
    /** For each key, the number of timers that were set after the end of the input. */
    private final Map<ByteString, Integer> setAtEnd = new HashMap<>();
    /** The waiting records of each key, sorted by time. */
    private final Map<ByteString, List<Waiting>> waiting = new HashMap<>();
    private Answer.Builder answer;

    LocalFunction(LocalRunner runner, Node node) throws Exception {
        this.runner = runner;
        this.node = node;
        Step step = runner.steps.get(node.index);
        timeOf = step.getInputsCount() == 1 && runner.steps.get(step.getInputs(0).getStep()).hasWindow() ? step.getInputs(0).getStep()
                : node.index;
        open(Open.newBuilder());
    }

    private void open(Open.Builder open) throws Exception {
        task = new Task(node, open.setParallelism(1).build(), new References(), part -> answer.mergeFrom(part));
        call(Call.newBuilder().setKind(CallKind.CALL_KIND_OPEN).setWatermark(runner.watermarks[timeOf]));
    }

    void restart() throws Exception {
        List<ByteString> snapshot = call(Call.newBuilder().setKind(CallKind.CALL_KIND_SNAPSHOT).setWatermark(runner.watermarks[timeOf]))
                .getOperatorStatesList();
        task.close();
        open(Open.newBuilder().setRestored(true).addAllOperatorStates(snapshot));
    }

    private Answer call(Call.Builder call) throws Exception {
        answer = Answer.newBuilder();
        try {
            task.handle(call.setProcessingTime(runner.clock()).build());
        } catch (Stage.Passed e) {
            throw (Exception) e.getCause();
        }
        return answer.build();
    }

    @Override
    public void take(int argument, LocalRunner.Row row) throws Exception {
        long watermark = runner.watermarks[node.index];
        boolean blocked = firstTimer(row.key(), watermark) < row.time() || watermarkBefore(row.key()) < row.time();
        if (blocked && !runner.strict && row.time() > watermark) {
            List<Waiting> rows = waiting.computeIfAbsent(row.key(), any -> new ArrayList<>());
            rows.add(new Waiting(argument, row));
            rows.sort(Comparator.comparingLong(each -> each.row.time()));
            return;
        }
        process(Call.newBuilder().setKind(CallKind.CALL_KIND_RECORDS).setArgument(argument), row, watermarkBefore(row.key()));
        release(row.key());
    }

    /** Returns the time of the key's first event-time timer that is later than {@code after}. */
    private long firstTimer(ByteString key, long after) {
        return eventTimers.stream().filter(timer -> timer.time > after && timer.key.equals(key))
                .mapToLong(Timer::time).findFirst().orElse(Long.MAX_VALUE);
    }

    /** Returns a watermark just before the key's earliest waiting record, or Long.MAX_VALUE if no record is waiting. */
    private long watermarkBefore(ByteString key) {
        List<Waiting> rows = waiting.getOrDefault(key, List.of());
        return rows.isEmpty() ? Long.MAX_VALUE : rows.get(0).row.time() - 1;
    }

    /** Gives the function the records of a key that no timer blocks any more. */
    private void release(ByteString key) throws Exception {
        List<Waiting> rows = waiting.getOrDefault(key, List.of());
        while (!rows.isEmpty() && rows.get(0).row.time() <= firstTimer(key, Long.MIN_VALUE)) {
            Waiting next = rows.remove(0);
            runner.hasEffects = false;
            process(Call.newBuilder().setKind(CallKind.CALL_KIND_RECORDS).setArgument(next.argument), next.row, next.row.time() - 1);
        }
    }

    @Override
    public void fire() throws Exception {
        // In strict time a timer for a past time waits for the next watermark.
        boolean byWatermark = !runner.strict || runner.risen;
        while (true) {
            boolean event = byWatermark && !eventTimers.isEmpty() && eventTimers.first().time <= runner.watermarks[node.index];
            if (!event && (clockTimers.isEmpty() || clockTimers.first().time > runner.clock())) {
                return;
            }
            Timer due = (event ? eventTimers : clockTimers).pollFirst();
            runner.hasEffects = false;
            process(Call.newBuilder().setKind(event ? CallKind.CALL_KIND_EVENT_TIMERS : CallKind.CALL_KIND_PROCESSING_TIMERS),
                    new LocalRunner.Row(due.key, Types.STRING.encode(due.name), due.time), watermarkBefore(due.key));
            release(due.key);
        }
    }

    /**
     * Calls the function under its error policy, and returns null if the record is skipped. Retries do not actually sleep, but
     * the pauses count toward the timeout.
     */
    private Answer attempt(Call.Builder call) throws Exception {
        long waited = 0;
        for (long wait = 0;; waited += wait) {
            try {
                return call(call);
            } catch (Exception e) {
                Policy own = node.policy == null || node.policy.declines(e) ? null : node.policy;
                Policy policy = own != null ? own : node.graph.policy == null || node.graph.policy.declines(e) ? null : node.graph.policy;
                RecordErrors how = policy == null ? RecordErrors.newBuilder().setAction("fail").build() : policy.declared();
                long most = how.getMaxBackoffMs() > 0 ? how.getMaxBackoffMs() : 10_000;
                wait = Math.min(wait > 0 ? 2 * wait : how.getInitialBackoffMs() > 0 ? how.getInitialBackoffMs() : 100, most);
                boolean retries = how.getAction().equals("retry");
                if (retries ? waited >= (how.getTimeoutMs() > 0 ? how.getTimeoutMs() : 300_000)
                        : how.getAction().equals("fail") || own == null && task.declared.getSink()) {
                    throw e;
                } else if (!retries && runner.hasEffects) {
                    throw new UnsupportedOperationException("a record has failed after earlier operators had changed state for it or had "
                            + "sent it to several outputs. Undoing those effects needs a cluster", e);
                } else if (!retries) {
                    runner.failures.add(e);
                    return null;
                }
            }
        }
    }

    /** Calls the function with a record or a timer, and a watermark of at most {@code ceiling}. */
    private void process(Call.Builder call, LocalRunner.Row row, long ceiling) throws Exception {
        call.setWatermark(Math.min(runner.watermarks[timeOf], ceiling));
        Records.Builder records = Records.newBuilder().setCount(1).addTimestamps(row.time())
                .setValues(ColumnWriter.of(row.value())).setRights(ColumnWriter.of(row.right()));
        if (row.window() != null) {
            records.addWindowStarts(row.window().getStart()).addWindowEnds(row.window().getEnd());
        }
        if (row.revision() != null) {
            ByteBuffer bounds = ByteBuffer.allocate(2 * Long.BYTES * row.revision().replaces().size()).order(ByteOrder.LITTLE_ENDIAN);
            row.revision().replaces().forEach(session -> bounds.putLong(session.getStart()).putLong(session.getEnd()));
            records.setRevisions(ColumnWriter.of(bounds.array()));
        }
        if (row.key() != null) {
            records.setKeys(ColumnWriter.of(row.key().toByteArray()));
            call.setKeys(records.getKeys()).addKeyIndexes(0);
            for (int i = 0; i < task.declared.getStatesCount(); i++) {
                call.addStates(ColumnWriter.of(read(i, row.key())));
            }
        }
        runner.label = row.label();
        Answer result = attempt(call.setRecords(records));
        if (result == null) {
            return;
        }
        runner.hasEffects |= result.getChangesCount() > 0 || result.hasTimers()
                || result.getOutputsList().stream().mapToInt(output -> output.getRecords().getCount()).sum() > 1;
        boolean atEnd = call.getKind() == CallKind.CALL_KIND_EVENT_TIMERS && call.getWatermark() == Long.MAX_VALUE;
        for (Changes changes : result.getChangesList()) {
            write(changes, parts(changes.getState(), row.key()));
        }
        ColumnReader names = new ColumnReader(result.getTimers().getNames());
        for (int i = 0; i < result.getTimers().getTimesCount(); i++) {
            Timer timer = new Timer(result.getTimers().getTimes(i), row.key(), Objects.requireNonNullElse(names.get(i, Types.STRING), ""));
            switch (result.getTimers().getOperations(i)) {
                case TIMER_OPERATION_SET_EVENT -> {
                    if (!atEnd || setAtEnd.merge(row.key(), 1, Integer::sum) <= TIMERS_AT_END) {
                        eventTimers.add(timer);
                    } else {
                        Warnings.once("timers keep setting new ones after the end of the input; those beyond " + TIMERS_AT_END
                                + " for a key are ignored");
                    }
                }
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
        LocalLabel label = LocalLags.isStateless(runner.steps.get(node.index)) ? cause.label() : cause.label().unstamped();
        for (int i = 0; i < records.getCount(); i++) {
            runner.emit(node.index, output.getOutput(), new LocalRunner.Row(
                    records.hasKeys() && keys.get(i, Types.BYTES) != null ? ByteString.copyFrom(keys.get(i, Types.BYTES)) : null,
                    records.hasValues() ? values.get(i, Types.BYTES) : cause.value(),
                    records.getTimestampsCount() > 0 ? records.getTimestamps(i) : cause.time()).with(label));
        }
    }

    private List<Part> parts(int state, ByteString key) {
        // If expired values are visible until they are removed, the test never removes any.
        long ttl = task.declared.getStates(state).getTtlReturnExpired() ? 0 : task.declared.getStates(state).getTtlMs();
        List<Part> parts = states.computeIfAbsent(List.of(state, key), any -> new ArrayList<>());
        parts.removeIf(part -> ttl > 0 && part.written + ttl <= runner.clock());
        return parts;
    }

    /** Returns what a key has in a state, as a call would carry it, or null. */
    byte[] stored(String name, Object key) throws IOException {
        List<String> names = task.declared.getStatesList().stream().map(State::getName).toList();
        if (!names.contains(name)) {
            throw new IllegalArgumentException("the operator has not opened a keyed state " + name + "; it has " + names);
        }
        @SuppressWarnings("unchecked")
        TypeInformation<Object> keyType = (TypeInformation<Object>) node.keyType();
        return read(names.indexOf(name), ByteString.copyFrom(keyType.encode(key)));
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
