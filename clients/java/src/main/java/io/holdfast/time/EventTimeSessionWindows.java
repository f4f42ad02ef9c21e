package io.holdfast.time;

import java.time.Duration;

/** Session windows by event time. */
public interface EventTimeSessionWindows {
    /** Returns sessions that end when their key has received no record for {@code gap}. */
    static WindowAssigner withGap(Duration gap) {
        return WindowAssigner.sessions(gap, false);
    }
}
