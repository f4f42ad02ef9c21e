package io.holdfast.functions;

import io.holdfast.runtime.Durations;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Keeps the results of a lookup for the most recently used keys. Concurrent calls for one key share one lookup, and errors are not kept.
 * The subtasks of a process share the cache, which is safe for concurrent use and is not state.
 */
public final class AsyncCache<K, V> {
    private record Entry<V>(CompletableFuture<V> result, long started) {}

    private final Map<K, Entry<V>> entries = new LinkedHashMap<>(16, 0.75f, true);
    private final MapFunction<K, ? extends CompletionStage<V>> lookup;
    private final int size;
    private final long nanosToLive;
    private final LongSupplier clock;

    /** Creates a cache of up to {@code size} keys. The time to live counts from the start of a lookup. */
    public AsyncCache(MapFunction<K, ? extends CompletionStage<V>> lookup, int size, Duration timeToLive) {
        this(lookup, size, timeToLive, System::nanoTime);
    }

    AsyncCache(MapFunction<K, ? extends CompletionStage<V>> lookup, int size, Duration timeToLive, LongSupplier clock) {
        if (size < 1) {
            throw new IllegalArgumentException("the size of a cache must be at least 1, but is " + size);
        }
        this.lookup = lookup;
        this.size = size;
        this.clock = clock;
        nanosToLive = TimeUnit.MILLISECONDS.toNanos(Durations.positive("the time to live of a cache", timeToLive));
    }

    /** Returns the result for a key. Cancelling the future does not affect other callers. */
    public CompletableFuture<V> get(K key) {
        CompletableFuture<K> start = new CompletableFuture<>();
        Entry<V> entry;
        synchronized (this) {
            entry = entries.get(key);
            if (entry == null || entry.result.isCompletedExceptionally() || clock.getAsLong() - entry.started >= nanosToLive) {
                entry = new Entry<>(start.thenCompose(this::lookUp), clock.getAsLong());
                entries.put(key, entry);
            }
            if (entries.size() > size) {
                entries.remove(entries.keySet().iterator().next());
            }
        }
        start.complete(key); // runs a new lookup outside the lock
        return entry.result.copy();
    }

    /** Forgets a key, even if its lookup is still in flight. */
    public synchronized void invalidate(K key) {
        entries.remove(key);
    }

    private CompletionStage<V> lookUp(K key) {
        try {
            return lookup.map(key);
        } catch (Exception e) {
            return CompletableFuture.failedFuture(e);
        }
    }
}
