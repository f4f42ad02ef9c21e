package io.holdfast.time;

import java.time.Duration;

/** Consecutive windows of a fixed size, by the clock of the nodes. */
public interface TumblingProcessingTimeWindows {
    /** Returns windows that start at multiples of the size since 1970. */
    static WindowAssigner of(Duration size) {
        return of(size, Duration.ZERO);
    }

    /** Returns windows whose starts are shifted by the offset. */
    static WindowAssigner of(Duration size, Duration offset) {
        return WindowAssigner.sliding(size, size, offset, true);
    }
}
