package io.holdfast.runtime;

import io.holdfast.functions.AsyncFunction;
import io.holdfast.functions.AsyncRetryStrategy;
import io.holdfast.functions.ResultFuture;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.util.*;
import java.util.concurrent.*;

/** The asynchronous calls of one batch (rule K18). Other threads only queue outcomes; the task's thread does everything else. */
public final class AsyncCalls {
    /** The settings of an operator. The strategy is null without retries. */
    public record Spec(long timeoutNanos, AsyncRetryStrategy<?> retry) {}

    /** The outcome of an attempt. Either the results or the error is null. */
    private record Outcome(Attempt attempt, List<Object> results, Throwable error) {}

    /** The call for one record, through all its attempts. Times come from {@link #now}. */
    private static final class Call {
        Object input;
        long started;
        long retryAt;
        int attempts;
        boolean timedOut;
        /** The only attempt whose outcome counts; null between two attempts and after the last. */
        Attempt current;
        Outcome outcome;
    }

    private final class Attempt implements ResultFuture<Object> {
        final Call call;

        Attempt(Call call) {
            this.call = call;
            call.current = this;
        }

        @Override
        public void complete(Collection<Object> results) {
            if (results == null) {
                completeExceptionally(new NullPointerException("the results of a call are null: use an empty collection to emit nothing"));
            } else {
                outcomes.add(new Outcome(this, new ArrayList<>(results), null));
            }
        }

        @Override
        public void completeExceptionally(Throwable error) {
            Throwable cause = error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
            outcomes.add(new Outcome(this, null, cause != null ? cause : new NullPointerException("the error of a call is null")));
        }
    }

    /** The maximum time that the thread waits for an outcome before it checks whether the stream has ended. */
    private static final long LONGEST_WAIT = TimeUnit.MILLISECONDS.toNanos(100);

    private final Task task;
    private final Stage<Object> stage;
    private final AsyncFunction<Object, Object> function;
    private final AsyncRetryStrategy<Object> retry;
    private final long timeout;
    private final long origin = System.nanoTime();
    private final BlockingQueue<Outcome> outcomes = new LinkedBlockingQueue<>();
    /** The calls that have not ended, oldest first. */
    private final Set<Call> open = new LinkedHashSet<>();
    private final Queue<Call> retries = new PriorityQueue<>(Comparator.comparingLong(call -> call.retryAt));
    private boolean failed;

    @SuppressWarnings("unchecked")
    AsyncCalls(Task task, Stage<Object> stage) {
        this.task = task;
        this.stage = stage;
        function = (AsyncFunction<Object, Object>) stage.function;
        retry = (AsyncRetryStrategy<Object>) task.node.async.retry;
        timeout = task.node.async.timeoutNanos;
    }

    /**
     * Makes the calls, and emits their results in order. After a failure, this method starts no more calls, but waits for the
     * calls in flight. Otherwise, if the node resent the batch immediately, the old and new calls together could exceed the
     * capacity.
     */
    void process(TypeInformation<?> type) throws Exception {
        List<Call> calls = new ArrayList<>();
        while (!task.abandoned) {
            if (!failed && calls.size() < task.batch.records.getCount() && open.size() < task.declared.getCapacity()) {
                calls.add(start(calls.size(), type));
            } else if (!open.isEmpty()) {
                awaitEvent();
            } else {
                emit(calls);
                return;
            }
        }
    }

    private Call start(int row, TypeInformation<?> type) throws IOException {
        task.batch.moveTo(row);
        Call call = new Call();
        call.input = task.batch.values.get(row, type);
        call.started = now();
        open.add(call);
        invoke(call);
        return call;
    }

    private void invoke(Call call) {
        Attempt attempt = new Attempt(call);
        call.attempts++;
        try {
            function.asyncInvoke(call.input, attempt);
        } catch (Exception e) {
            attempt.completeExceptionally(e);
        }
    }

    /** Handles the next outcome, timeout or retry, in this order of priority. */
    private void awaitEvent() throws InterruptedException {
        Call oldest = open.iterator().next();
        long untilTimeout = timeout - (now() - oldest.started);
        long untilRetry = retries.isEmpty() ? LONGEST_WAIT : retries.peek().retryAt - now();
        Outcome outcome = outcomes.poll(Math.min(Math.min(untilTimeout, untilRetry), LONGEST_WAIT), TimeUnit.NANOSECONDS);
        if (outcome != null) {
            settle(outcome);
        } else if (untilTimeout <= 0) {
            expire(oldest);
        } else if (untilRetry <= 0) {
            invoke(retries.remove());
        }
    }

    private void settle(Outcome outcome) {
        Call call = outcome.attempt.call;
        if (call.current != outcome.attempt) {
            return;
        }
        call.current = null;
        call.outcome = outcome;
        try {
            if (retry != null && !call.timedOut && retry.canRetry(call.attempts) && retry.appliesTo(outcome.results, outcome.error)) {
                call.retryAt = now() + TimeUnit.MILLISECONDS.toNanos(retry.getBackoffTimeMillis(call.attempts));
                retries.add(call);
                return;
            }
        } catch (RuntimeException e) {
            call.outcome = new Outcome(outcome.attempt, null, e);
        }
        open.remove(call);
        failed |= call.outcome.error != null;
    }

    private void expire(Call call) {
        retries.remove(call);
        call.timedOut = true;
        Attempt last = new Attempt(call);
        try {
            function.timeout(call.input, last);
        } catch (Exception e) {
            last.completeExceptionally(e);
        }
        last.completeExceptionally(new TimeoutException("an asynchronous call did not end within "
                + TimeUnit.NANOSECONDS.toMillis(timeout) + " ms").initCause(call.outcome == null ? null : call.outcome.error));
    }

    private void emit(List<Call> calls) throws Exception {
        for (int row = 0; row < calls.size(); row++) {
            task.batch.moveTo(row);
            Outcome outcome = calls.get(row).outcome;
            if (outcome.error != null) {
                throw outcome.error instanceof Exception e ? e : new ExecutionException(outcome.error);
            }
            outcome.results.forEach(stage::collect);
        }
    }

    private long now() {
        return System.nanoTime() - origin;
    }
}
