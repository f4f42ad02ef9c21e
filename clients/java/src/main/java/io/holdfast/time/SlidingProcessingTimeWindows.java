package io.holdfast.time;

import java.time.Duration;

/** Overlapping windows by the clock of the nodes. */
public interface SlidingProcessingTimeWindows {
    /** Returns windows that start at each multiple of the slide since 1970. */
    static WindowAssigner of(Duration size, Duration slide) {
        return of(size, slide, Duration.ZERO);
    }

    /** Returns windows whose starts are shifted by the offset. */
    static WindowAssigner of(Duration size, Duration slide, Duration offset) {
        return WindowAssigner.sliding(size, slide, offset, true);
    }
}
