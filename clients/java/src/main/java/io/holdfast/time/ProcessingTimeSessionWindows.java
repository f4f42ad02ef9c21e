package io.holdfast.time;

import java.time.Duration;

/** Session windows by the clock of the nodes. */
public interface ProcessingTimeSessionWindows {
    /** Returns sessions that end when their key has received no record for {@code gap}. */
    static WindowAssigner withGap(Duration gap) {
        return WindowAssigner.sessions(gap, true);
    }
}
