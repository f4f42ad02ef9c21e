package io.holdfast.runtime;

import io.holdfast.functions.AbstractRichFunction;
import io.holdfast.functions.CheckpointedFunction;
import io.holdfast.kafka.JsonDeserializationSchema;
import io.holdfast.kafka.KafkaRecordDeserializationSchema;
import io.holdfast.simple.v1.*;
import io.holdfast.types.TypeInformation;
import java.io.Flushable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** One instance of a step's functions, from OPEN to CLOSE. It takes one call at a time. */
final class Task {
    /**
     * The size above which an answer is continued in a new message. It leaves room for one more row or value within the limits of
     * rule S1.
     */
    private static final int PART_BYTES = 960 << 10;
    static final int ROW_BYTES = 3 << 20;
    /** The maximum size of a state value. The node checks the lower limits of some backends and kinds of state. */
    static final int STATE_BYTES = 16 << 20;
    /** An upper bound on the bytes that a row takes in addition to its data. */
    private static final int ROW_OVERHEAD = 40;
    /** The type of records that {@link Stage#readJson} reads in place, without a copy of their bytes. */
    private static final TypeInformation<Object> UNREAD = TypeInformation.of(value -> null, (data, at, length) -> null);

    final Node node;
    final Open open;
    final io.holdfast.simple.v1.Function declared;
    final List<Port> ports = new ArrayList<>();
    final List<Stage<Object>> stages = new ArrayList<>();
    final Probe probe = new Probe();
    final KeyedStates keyedStates;
    final OperatorStates operatorStates;
    final References references;
    Batch batch = new Batch(Call.getDefaultInstance());
    /** Set if the stream has ended, so that nobody needs the rest of the batch. */
    volatile boolean abandoned;
    final Consumer<Answer> answers;
    /** The task that the current call allows this task to answer for in advance, or null. */
    Task offered;
    /** Runs that task. It is null unless the current call uses the offer. */
    NextStep next;
    /** The node's reply to a read. */
    final BlockingQueue<Found> found = new LinkedBlockingQueue<>();
    private final Timers.Builder timers = Timers.newBuilder();
    private final ColumnWriter timerNames = new ColumnWriter();
    /**
     * For each key index, the earliest event-time timer that this call has set. The array is null unless the call may postpone
     * records.
     */
    private long[] firstTimers;
    /** Gets the messages of the current answer, except the last. */
    private Consumer<Answer> parts;
    /** The value type of each argument. These types may also read references. */
    private final TypeInformation<?>[] types;
    /** The accumulators of a window, or null for other steps. */
    private WindowAccumulators accumulators;
    /** The reader of a program-defined source, or null for other steps. */
    private final SourceReader source;
    private int size;

    /** Creates a task. If {@code answers} is null, the task only finds out which states the function has. */
    Task(Node node, Open open, References references, Consumer<Answer> answers) {
        this.references = references;
        this.node = node;
        this.open = open;
        this.answers = answers;
        parts = answers;
        declared = node.step.getFunction();
        keyedStates = new KeyedStates(this);
        operatorStates = new OperatorStates(this);
        source = node.source == null ? null : new SourceReader(this);
        types = node.arguments.stream().map(this::typeOf).toArray(TypeInformation<?>[]::new);
    }

    /**
     * Returns the type of an argument. The type accepts references only if the argument is the program's own output, so that
     * other bytes are never mistaken for a reference.
     */
    private TypeInformation<?> typeOf(Node.Argument argument) {
        if (node.elements != null) {
            return references.reading(node.elements.asExact(), true).asList();
        } else if (node.function instanceof JsonDeserializationSchema<?>) {
            return UNREAD;
        }
        boolean own = !argument.edges().isEmpty() && argument.edges().stream().allMatch(edge -> edge.from().function != null);
        return own ? references.reading(argument.type(), false) : argument.type();
    }

    /** Opens a copy of the node's function, and writes the states that the function asks for into the node's step. */
    static void declareStates(Node node) throws Exception {
        Task task = new Task(node, Open.newBuilder().setParallelism(1).build(), new References(), null);
        try {
            new Stage<>(task, node).open();
        } finally {
            task.close();
        }
        if (node.keyType() != null) {
            task.keyedStates.declareFields(node.function);
        }
        node.declare(f -> f.setSnapshots(node.function instanceof CheckpointedFunction));
    }

    /** Creates and opens a task for a function that the client calls itself, rather than at the request of a cluster node. */
    static Task opened(Node node, Open open) throws Exception {
        Task task = new Task(node, open, new References(), answer -> { });
        try {
            task.open();
        } catch (Exception e) {
            AutoCloseable halfOpen = task::close;
            try (halfOpen) {
                throw e;
            }
        }
        return task;
    }

    static long size(byte[] bytes) {
        return bytes == null ? 0 : bytes.length;
    }

    static void checkSize(long bytes, int limit) {
        if (bytes > limit) {
            throw new IllegalArgumentException("a value has " + bytes + " bytes, but the limit is " + limit);
        }
    }

    /** Answers a call. If the program's code throws, this rethrows the exception, and the failed record stays current. */
    void handle(Call call) throws Exception {
        begin(call, answers);
        Answer.Builder last = Answer.newBuilder(); // the fields that only the last part of an answer has
        switch (call.getKind()) {
            case CALL_KIND_OPEN -> open();
            case CALL_KIND_RECORDS, CALL_KIND_EVENT_TIMERS, CALL_KIND_PROCESSING_TIMERS -> process(call, last);
            case CALL_KIND_SNAPSHOT -> last.addAllOperatorStates(operatorStates.snapshot(stages.get(0).function, call.getCheckpointId()));
            case CALL_KIND_SPLITS -> last.addAllSplits(source.splits());
            case CALL_KIND_POLL -> last.setPolled(source.poll(call.getPoll()));
            case CALL_KIND_CLOSE -> close();
            default -> throw new IllegalStateException("the node made a call that this client does not know: " + call.getKindValue());
        }
        answers.accept(take(last).addAllSamples(probe.samples()).build());
    }

    /** Makes a call the current one. {@code to} gets the messages of the answer, except the last. */
    void begin(Call call, Consumer<Answer> to) {
        take(Answer.newBuilder()); // discards the leftovers of a failed call
        parts = to;
        next = null;
        batch = new Batch(call);
        probe.begin(call);
        references.enter(call.getRound());
        keyedStates.begin(call);
        operatorStates.begin(call);
    }

    /** Describes what the current record has thrown. */
    Failure failure(Throwable thrown) {
        Throwable e = thrown instanceof Stage.Passed ? thrown.getCause() : thrown;
        StringWriter stack = new StringWriter();
        e.printStackTrace(new PrintWriter(stack));
        return Failure.newBuilder().setNoRetry(node.declines(e)).setRecord(batch.index).setException(e.getClass().getName())
                .setStack(cut(stack.toString())).setUnreadable(e instanceof Rows.MismatchException)
                .setMessage(cut(probe.culprit() + Objects.requireNonNullElse(e.getMessage(), e.toString()))).build();
    }

    private static String cut(String text) {
        return text.substring(0, Math.min(text.length(), 16 << 10));
    }

    /** Reports whether the step emits at most one value for each record, and could keep that value in the program. */
    private boolean mayRunNextStep() {
        boolean fansOut = declared.getFansOut() || node.function instanceof KafkaRecordDeserializationSchema<?>;
        return !fansOut && ports.size() == 1 && ports.get(0).keepsValues();
    }

    private void open() throws Exception {
        if (node.accumulators != null) {
            accumulators = new WindowAccumulators(this, node.accumulators);
        } else if (source == null) {
            new Stage<>(this, node).open();
        }
    }

    private void process(Call call, Answer.Builder last) throws Exception {
        firstTimers = null;
        if (call.getMayPostpone()) {
            firstTimers = new long[batch.records.getCount()]; // there are no more keys than records
            Arrays.fill(firstTimers, Long.MAX_VALUE);
        }
        if (accumulators != null) {
            accumulators.process(call);
            return;
        } else if (node.async != null) {
            new AsyncCalls(this, stages.get(0)).process(types[0]);
            return;
        }
        next = offered != null && mayRunNextStep() ? new NextStep(this, offered) : null;
        Stage<Object> first = stages.get(0);
        TypeInformation<?> type = types[call.getArgument()];
        boolean records = call.getKind() == CallKind.CALL_KIND_RECORDS;
        boolean sink = declared.getSink();
        for (int row = 0, count = batch.records.getCount(); row < count && !abandoned; row++) {
            batch.moveTo(row);
            if (isBehindTimer()) {
                last.addPostponed(row);
            } else if (records) {
                references.lastOriginal = null;
                Object value = batch.value(type);
                batch.original = references.lastOriginal;
                if (sink) {
                    first.sample(value);
                }
                first.process(call.getArgument(), value);
            } else {
                first.onTimer();
            }
        }
        keyedStates.end();
        if (next != null) {
            last.setNext(next.end());
        }
        if (sink && first.function instanceof Flushable buffered) {
            buffered.flush();
        }
    }

    /** Reports whether the current record must wait for a timer that an earlier record of this call has set (rule S11). */
    private boolean isBehindTimer() {
        return firstTimers != null && batch.timestamp > firstTimers[batch.key()] && batch.timestamp > batch.call.getWatermark();
    }

    /** Closes every function, and throws the first exception. */
    void close() throws Exception {
        List<AutoCloseable> all = new ArrayList<>();
        for (Stage<Object> stage : stages) {
            if (stage.function instanceof AbstractRichFunction rich) {
                all.add(rich::close);
            }
        }
        stages.clear();
        if (source != null) {
            all.add(source::close);
        }
        closeAll(all);
    }

    /** Closes all resources even if some fail, and throws the first exception. */
    static void closeAll(List<AutoCloseable> resources) throws Exception {
        Exception failure = null;
        for (AutoCloseable resource : resources) {
            try {
                resource.close();
            } catch (Exception e) {
                failure = failure == null ? e : failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    void timer(TimerOperation operation, long time, byte[] name) {
        int key = batch.key();
        if (declared.getTimers()) { // otherwise there is no onTimer to call
            timers.addKeyIndexes(key).addTimes(time).addOperations(operation);
            grew(timerNames.add(name));
        }
        if (firstTimers != null && operation == TimerOperation.TIMER_OPERATION_SET_EVENT) {
            firstTimers[key] = Math.min(firstTimers[key], time);
        }
    }

    /**
     * Asks the node for a list or map that was omitted from the call, or for one entry of such a map, and waits for the reply
     * (rule S22).
     */
    Found read(Read.Builder read) throws IOException {
        answers.accept(Answer.newBuilder().setId(batch.call.getId()).setRead(read).build());
        // The reply must be taken even after an interrupt, or the next read would get this reply.
        boolean interrupted = false;
        Found reply = null;
        while (reply == null && !abandoned) {
            try {
                reply = found.poll(100, TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        if (reply == null) {
            throw new InterruptedIOException("the stream to the node has ended");
        } else if (!reply.getError().isEmpty()) {
            throw new IOException(reply.getError());
        }
        return reply;
    }

    /**
     * Adds a row's size to the size of the current answer. If the answer has become too large, sends the rows collected so far.
     */
    void grew(int bytes) {
        size += bytes + ROW_OVERHEAD;
        if (size > PART_BYTES) {
            parts.accept(take(Answer.newBuilder()).setMore(true).build());
        }
    }

    Answer.Builder take(Answer.Builder answer) {
        answer.setId(batch.call.getId());
        ports.forEach(port -> port.take(answer));
        keyedStates.take(answer);
        if (accumulators != null) {
            accumulators.take(answer);
        }
        if (source != null) {
            source.take(answer);
        }
        if (timers.getTimesCount() > 0) {
            timerNames.takeIfUsed(timers::setNames);
            answer.setTimers(timers.build());
            timers.clear();
        }
        size = 0;
        return answer;
    }

    /** Returns the index of a state among the step's states. While states are being declared, it adds a new state. */
    int indexOf(io.holdfast.simple.v1.State state, boolean keyed) {
        io.holdfast.simple.v1.Function now = node.step.getFunction();
        List<io.holdfast.simple.v1.State> states = keyed ? now.getStatesList() : now.getOperatorStatesList();
        if (keyed && node.async != null) {
            throw new UnsupportedOperationException(
                    "an asynchronous function cannot have keyed state: keep that state in an earlier function");
        } else if (states.contains(state)) {
            return states.indexOf(state);
        } else if (has(state.getName())) {
            throw new IllegalArgumentException("two states are called " + state.getName() + ", but they differ in kind, type or TTL");
        } else if (answers != null) {
            throw new IllegalStateException("the state " + state.getName() + " is not declared: get it in open or initializeState, "
                    + "keep its descriptor in a field, or name it in broadcast");
        }
        boolean grows = state.getKind() == StateKind.STATE_KIND_LIST || state.getKind() == StateKind.STATE_KIND_MAP;
        node.declare(f -> keyed ? f.addStates(state).setReadsOnDemand(grows || f.getReadsOnDemand()) : f.addOperatorStates(state));
        return states.size();
    }

    boolean has(String state) {
        io.holdfast.simple.v1.Function now = node.step.getFunction();
        return Stream.concat(now.getStatesList().stream(), now.getOperatorStatesList().stream())
                .anyMatch(each -> each.getName().equals(state));
    }
}
