package io.holdfast.functions;

import io.holdfast.types.Tuple2;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.CompletionStage;

/**
 * Starts a call for each value, and does not wait for the result. {@link io.holdfast.AsyncDataStream} applies the function to a
 * stream.
 */
@FunctionalInterface
public interface AsyncFunction<I, O> extends Function {
    /** Starts the call. The subtask's thread runs this method, so it must not block. */
    void asyncInvoke(I input, ResultFuture<O> result) throws Exception;

    /** Handles a call that has timed out. The record fails with a TimeoutException unless this method itself completes the result. */
    default void timeout(I input, ResultFuture<O> result) throws Exception {}

    /** Returns a function that emits the result of a future for each value. */
    static <I, O> AsyncFunction<I, O> of(MapFunction<I, ? extends CompletionStage<O>> call) {
        return (input, result) -> call.map(input).whenComplete((value, error) -> {
            if (error != null) {
                result.completeExceptionally(error);
            } else {
                result.complete(Collections.singletonList(value));
            }
        });
    }

    /** Returns a function that pairs each value with the result for its key, from an {@link AsyncCache} of 10,000 keys. */
    static <I, K, V> AsyncFunction<I, Tuple2<I, V>> cached(KeySelector<I, K> key, MapFunction<K, ? extends CompletionStage<V>> lookup,
            Duration timeToLive) {
        return cached(key, new AsyncCache<>(lookup, 10_000, timeToLive));
    }

    /** Returns a function that pairs each value with the result for its key. A lookup that times out is dropped from the cache. */
    static <I, K, V> AsyncFunction<I, Tuple2<I, V>> cached(KeySelector<I, K> key, AsyncCache<K, V> cache) {
        AsyncFunction<I, Tuple2<I, V>> call = of(input -> cache.get(key.getKey(input)).thenApply(found -> Tuple2.of(input, found)));
        return new AsyncFunction<>() {
            @Override
            public void asyncInvoke(I input, ResultFuture<Tuple2<I, V>> result) throws Exception {
                call.asyncInvoke(input, result);
            }

            @Override
            public void timeout(I input, ResultFuture<Tuple2<I, V>> result) throws Exception {
                cache.invalidate(key.getKey(input));
            }
        };
    }
}
