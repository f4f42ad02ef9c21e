package io.holdfast.time;

import io.holdfast.functions.Collector;
import io.holdfast.runtime.Stage;
import java.util.List;

/**
 * Marks a window's result that replaces an earlier one. The clock or idleness had closed the window, and then more of its records
 * arrived without being out of order. A job in strict time has no revisions. docs/time.md explains them.
 *
 * @param replaces for a session, the sessions whose results it replaces. It is empty for other windows, whose revisions
 *     replace their own earlier result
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
