package io.holdfast.functions;

import java.util.Collection;

/** Takes the outcome of an asynchronous call, from any thread. Only the first outcome counts. */
public interface ResultFuture<O> {
    /** Ends the call with any number of results. */
    void complete(Collection<O> results);

    /** Ends the call with an error. Unless the call is retried, the input record fails. */
    void completeExceptionally(Throwable error);
}
