package io.holdfast.functions;

import static org.junit.jupiter.api.Assertions.*;

import java.io.IOException;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class AsyncCacheTest {
    private final List<String> asked = new ArrayList<>();
    private final CompletableFuture<String> answer = new CompletableFuture<>();
    private long now;
    private final AsyncCache<String, String> cache = new AsyncCache<>(key -> {
        asked.add(key);
        return answer;
    }, 2, Duration.ofMillis(1), () -> now);

    @Test
    void callersShareALookupUntilItExpires() {
        cache.get("a").cancel(true);
        CompletableFuture<String> second = cache.get("a");
        answer.complete("found");
        assertEquals("found", second.getNow(null));
        now = 999_999;
        cache.get("a");
        assertEquals(List.of("a"), asked);
        now++;
        cache.get("a");
        assertEquals(List.of("a", "a"), asked);
    }

    @Test
    void theLeastRecentlyUsedKeyIsDropped() {
        List.of("a", "b", "a", "c", "a", "b").forEach(cache::get);
        assertEquals(List.of("a", "b", "c", "b"), asked);
    }

    @Test
    void timeoutsAndErrorsAreNotKept() throws Exception {
        cache.get("a");
        AsyncFunction.cached((String key) -> key, cache).timeout("a", null);
        cache.get("a");
        answer.completeExceptionally(new IOException());
        cache.get("a");
        assertEquals(List.of("a", "a", "a"), asked);
    }
}
