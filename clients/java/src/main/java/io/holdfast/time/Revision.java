package io.holdfast.time;

import io.holdfast.functions.Collector;
import io.holdfast.runtime.Stage;
import java.util.List;

/**
 * Marks a window's result that replaces an earlier one. A revision happens when the clock or idleness has closed a window, and
 * more records then arrive for that window without being out of order. A job in strict time has no revisions. docs/guides/time.md
 * explains revisions.
 *
 * @param replaces for a session, the sessions whose results the revision replaces. The list is empty for other windows, where
 *     a revision replaces the earlier result of the same window
 */
public record Revision(List<TimeWindow> replaces) {
    /**
     * Given a window function's collector, returns the revision that the function is being called for. Returns null for a first
     * result.
     */
    public static Revision of(Collector<?> out) {
        return out instanceof Stage<?> stage ? stage.batch().revision() : null;
    }
}
