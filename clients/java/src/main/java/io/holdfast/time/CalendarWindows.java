package io.holdfast.time;

import java.time.Duration;

/** A window for each week, month, quarter or year, by event time. {@link WindowAssigner#in} gives the windows a time zone. */
public interface CalendarWindows {
    /** Weeks begin on Monday, and quarters in January, April, July and October. */
    enum Unit { WEEK, MONTH, QUARTER, YEAR }

    /** Returns windows that begin at midnight. */
    static WindowAssigner of(Unit unit) {
        return of(unit, Duration.ZERO);
    }

    /**
     * Returns windows that are shifted by an offset in local time. Weeks may be shifted by any duration, and the other units only
     * forward, by less than 28 days.
     */
    static WindowAssigner of(Unit unit, Duration offset) {
        return switch (unit) {
            case WEEK -> WindowAssigner.weeks(offset);
            case MONTH -> WindowAssigner.months(1, offset);
            case QUARTER -> WindowAssigner.months(3, offset);
            case YEAR -> WindowAssigner.months(12, offset);
        };
    }
}
