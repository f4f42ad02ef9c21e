package io.holdfast;

import io.holdfast.connectors.RowSink;
import io.holdfast.kafka.KafkaSink;
import io.holdfast.runtime.Durations;
import io.holdfast.runtime.Policy;
import io.holdfast.simple.v1.RecordErrors;
import java.time.Duration;
import java.util.List;

/**
 * Says what happens when the program's code throws on a record, a window result, a joined pair or a timer. Pass an action to
 * {@code onRecordError} of an operator, a sink or the environment. Actions are immutable. docs/guides/failed-records.md has the rules.
 */
public final class RecordErrorAction {
    final Policy policy;

    private RecordErrorAction(RecordErrors.Builder declared, List<Class<?>> retried) {
        policy = new Policy(declared.build(), retried);
    }

    private static RecordErrorAction of(RecordErrors.Builder declared) {
        return new RecordErrorAction(declared, List.of());
    }

    /** Fails the attempt, so that the job restarts from its checkpoint. This is the default. */
    public static RecordErrorAction fail() {
        return of(RecordErrors.newBuilder().setAction("fail"));
    }

    /** Undoes the record's effects, and continues with the next record. */
    public static RecordErrorAction skip() {
        return of(RecordErrors.newBuilder().setAction("skip"));
    }

    /** Skips the record, and writes it to this topic on the Kafka cluster that the record came from. */
    public static RecordErrorAction deadLetter(String topic) {
        return of(RecordErrors.newBuilder().setAction("dead-letter").setDeadLetterTopic(topic));
    }

    /** Skips the record, and writes it to this sink, which needs no serializer. */
    public static RecordErrorAction deadLetter(KafkaSink<?> sink) {
        return of(RecordErrors.newBuilder().setAction("dead-letter").setDeadLetters(sink.toProto()));
    }

    /** Skips the record, and writes a row that describes it to this sink, which is usually a FileSink of JSON. */
    public static RecordErrorAction deadLetter(RowSink<?> sink) {
        return of(RecordErrors.newBuilder().setAction("dead-letter").setDeadLetterRows(sink.toProto()));
    }

    /**
     * Undoes the record's effects, waits, and processes the record again. Use this action for outages of a database or a service.
     * By default the wait doubles from 100 ms to 10 s, and the attempt fails after 5 minutes. The record is never skipped.
     */
    public static RecordErrorAction retry() {
        return of(RecordErrors.newBuilder().setAction("retry"));
    }

    /** Returns a retry action whose first wait is {@code initial}, and whose waits double up to {@code max}. */
    public RecordErrorAction withBackoff(Duration initial, Duration max) {
        long first = Durations.positive("the first wait of a retry", initial);
        return new RecordErrorAction(ofRetry("withBackoff").setInitialBackoffMs(first)
                .setMaxBackoffMs(Durations.atLeast(first, "the longest wait of a retry", max)), policy.retried());
    }

    /** Returns a retry action that fails the attempt once a record has kept failing for the given time. */
    public RecordErrorAction withTimeout(Duration timeout) {
        return new RecordErrorAction(ofRetry("withTimeout").setTimeoutMs(Durations.positive("the timeout of a retry", timeout)),
                policy.retried());
    }

    /**
     * Returns a retry action that covers only the given exceptions, their subclasses, and exceptions caused by any of these. The
     * job's policy applies to all other exceptions.
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final RecordErrorAction on(Class<? extends Throwable>... exceptions) {
        return new RecordErrorAction(ofRetry("on"), List.of(exceptions));
    }

    private RecordErrors.Builder ofRetry(String method) {
        if (!policy.declared().getAction().equals("retry")) {
            throw new IllegalStateException(method + " applies only to retry(), but this action is " + policy.declared().getAction());
        }
        return policy.declared().toBuilder();
    }
}
