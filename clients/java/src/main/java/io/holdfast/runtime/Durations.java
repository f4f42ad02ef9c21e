package io.holdfast.runtime;

import java.time.Duration;

/** Validates durations, because a plan's unsigned fields would lose the sign. */
public final class Durations {
    private Durations() {}

    public static long positive(String what, Duration duration) {
        return atLeast(1, what, duration);
    }

    public static long atLeast(long millis, String what, Duration duration) {
        if (duration.isNegative() || duration.toMillis() < millis) {
            throw new IllegalArgumentException(what + " must be at least " + millis + " ms, but is " + duration);
        }
        return duration.toMillis();
    }
}
