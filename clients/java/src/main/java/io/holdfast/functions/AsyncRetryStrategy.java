package io.holdfast.functions;

import java.util.Collection;

/**
 * Says which asynchronous calls are repeated, and when. {@link AsyncRetryStrategies} builds a strategy. Subtasks share the
 * strategy.
 */
public interface AsyncRetryStrategy<O> {
    /** Reports whether a call may be made again after this number of attempts. */
    boolean canRetry(int currentAttempts);

    /** Returns the pause after this number of attempts, in ms. */
    long getBackoffTimeMillis(int currentAttempts);

    /** Reports whether an outcome calls for a retry. Either the results or the error is null. */
    boolean appliesTo(Collection<O> results, Throwable error);
}
