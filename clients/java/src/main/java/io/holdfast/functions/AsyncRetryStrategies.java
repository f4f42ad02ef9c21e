package io.holdfast.functions;

import java.util.Collection;
import java.util.function.IntToLongFunction;
import java.util.function.Predicate;

/** Flink's builders of retry strategies. As in Flink, {@code maxAttempts} does not count the first call, and times are in ms. */
public final class AsyncRetryStrategies {
    /** Builds a strategy whose pauses grow. It retries only the outcomes that {@code ifException} and {@code ifResult} select. */
    public static class ExponentialBackoffDelayRetryStrategyBuilder<O> {
        private final int retries;
        private final IntToLongFunction backoff;
        private Predicate<? super Collection<O>> ifResult = results -> false;
        private Predicate<Throwable> ifException = error -> false;

        public ExponentialBackoffDelayRetryStrategyBuilder(int maxAttempts, long initialDelay, long maxRetryDelay, double multiplier) {
            if (maxAttempts < 1 || initialDelay < 0 || maxRetryDelay < initialDelay || !(multiplier >= 1)) {
                throw new IllegalArgumentException(("a retry needs at least 1 attempt. Its delays must not be negative or shrink. "
                        + "Got maxAttempts=%d, initialDelay=%d ms, maxRetryDelay=%d ms, multiplier=%s")
                        .formatted(maxAttempts, initialDelay, maxRetryDelay, multiplier));
            }
            retries = maxAttempts;
            backoff = attempts -> (long) Math.min(initialDelay * Math.pow(multiplier, attempts - 1), maxRetryDelay);
        }

        /** Retries a call whose results match the condition. The results of the last attempt are emitted even if they match. */
        public ExponentialBackoffDelayRetryStrategyBuilder<O> ifResult(Predicate<? super Collection<O>> condition) {
            ifResult = condition;
            return this;
        }

        /** Retries a call whose error matches. A CompletionException is unwrapped first. */
        public ExponentialBackoffDelayRetryStrategyBuilder<O> ifException(Predicate<Throwable> condition) {
            ifException = condition;
            return this;
        }

        public AsyncRetryStrategy<O> build() {
            return new Strategy<>(retries, backoff, ifResult, ifException);
        }
    }

    /** Builds a strategy whose pauses are all the same. */
    public static final class FixedDelayRetryStrategyBuilder<O> extends ExponentialBackoffDelayRetryStrategyBuilder<O> {
        public FixedDelayRetryStrategyBuilder(int maxAttempts, long backoffTimeMillis) {
            super(maxAttempts, backoffTimeMillis, backoffTimeMillis, 1);
        }
    }

    private record Strategy<O>(int retries, IntToLongFunction backoff, Predicate<? super Collection<O>> ifResult,
            Predicate<Throwable> ifException) implements AsyncRetryStrategy<O> {
        @Override
        public boolean canRetry(int currentAttempts) {
            return currentAttempts <= retries;
        }

        @Override
        public long getBackoffTimeMillis(int currentAttempts) {
            return backoff.applyAsLong(currentAttempts);
        }

        @Override
        public boolean appliesTo(Collection<O> results, Throwable error) {
            return error != null ? ifException.test(error) : ifResult.test(results);
        }
    }

    private AsyncRetryStrategies() {}
}
