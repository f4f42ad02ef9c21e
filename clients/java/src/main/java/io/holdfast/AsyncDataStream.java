package io.holdfast;

import io.holdfast.functions.AsyncFunction;
import io.holdfast.functions.AsyncRetryStrategy;
import io.holdfast.runtime.AsyncCalls;
import java.util.concurrent.TimeUnit;

/**
 * Applies an {@link AsyncFunction} to any stream. Each subtask has up to {@code capacity} calls in flight, by default 100. The
 * timeout applies to each value, including any retries, and 0 means no timeout. After an error or a timeout, the record counts as
 * failed. No call is stored in a checkpoint, so calls are repeated after a restart. Results are always emitted in input order,
 * even with the unordered methods.
 */
public final class AsyncDataStream {
    private static final int CAPACITY = 100;

    private AsyncDataStream() {}

    /** Applies the function, and repeats calls as the strategy says. With a null strategy, no call is repeated. */
    public static <I, O> SingleOutputStreamOperator<O> orderedWaitWithRetry(DataStream<I> in, AsyncFunction<I, O> function, long timeout,
            TimeUnit unit, int capacity, AsyncRetryStrategy<O> retry) {
        if (capacity < 1 || timeout < 0) {
            throw new IllegalArgumentException("the capacity must be at least 1 and the timeout at least 0, got " + capacity + " and "
                    + timeout);
        }
        SingleOutputStreamOperator<O> results = in.transform(function, (f, value, out) -> { }); // AsyncCalls takes whole batches
        results.node.async = new AsyncCalls.Spec(timeout == 0 ? Long.MAX_VALUE : unit.toNanos(timeout), retry);
        results.node.declare(f -> f.setCapacity(capacity));
        return results;
    }

    public static <I, O> SingleOutputStreamOperator<O> orderedWaitWithRetry(DataStream<I> in, AsyncFunction<I, O> function, long timeout,
            TimeUnit unit, AsyncRetryStrategy<O> retry) {
        return orderedWaitWithRetry(in, function, timeout, unit, CAPACITY, retry);
    }

    public static <I, O> SingleOutputStreamOperator<O> orderedWait(DataStream<I> in, AsyncFunction<I, O> function, long timeout,
            TimeUnit unit, int capacity) {
        return orderedWaitWithRetry(in, function, timeout, unit, capacity, null);
    }

    public static <I, O> SingleOutputStreamOperator<O> orderedWait(DataStream<I> in, AsyncFunction<I, O> function, long timeout,
            TimeUnit unit) {
        return orderedWait(in, function, timeout, unit, CAPACITY);
    }

    public static <I, O> SingleOutputStreamOperator<O> unorderedWaitWithRetry(DataStream<I> in, AsyncFunction<I, O> function, long timeout,
            TimeUnit unit, int capacity, AsyncRetryStrategy<O> retry) {
        return orderedWaitWithRetry(in, function, timeout, unit, capacity, retry);
    }

    public static <I, O> SingleOutputStreamOperator<O> unorderedWaitWithRetry(DataStream<I> in, AsyncFunction<I, O> function, long timeout,
            TimeUnit unit, AsyncRetryStrategy<O> retry) {
        return orderedWaitWithRetry(in, function, timeout, unit, retry);
    }

    public static <I, O> SingleOutputStreamOperator<O> unorderedWait(DataStream<I> in, AsyncFunction<I, O> function, long timeout,
            TimeUnit unit, int capacity) {
        return orderedWait(in, function, timeout, unit, capacity);
    }

    public static <I, O> SingleOutputStreamOperator<O> unorderedWait(DataStream<I> in, AsyncFunction<I, O> function, long timeout,
            TimeUnit unit) {
        return orderedWait(in, function, timeout, unit);
    }
}
