package io.holdfast.connectors;

import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * The result of one read of a {@link CursorSource}.
 *
 * @param cursor where to continue, in at most 2 KiB. Only an empty or last page may leave it null, empty or unchanged
 * @param end whether the split has ended, and is never read again
 * @param pause the minimum time until the next read. Zero means no pause, or one second after an empty page
 */
public record Page<T>(List<T> values, String cursor, boolean end, Duration pause) {
    public Page {
        values = List.copyOf(values);
        cursor = Objects.requireNonNullElse(cursor, "");
    }

    /** Returns a page after which reading continues at the cursor. */
    public static <T> Page<T> of(List<T> values, String cursor) {
        return new Page<>(values, cursor, false, Duration.ZERO);
    }

    /** Returns the last page of a split. */
    public static <T> Page<T> last(List<T> values) {
        return new Page<>(values, "", true, Duration.ZERO);
    }

    /** Returns a copy of this page that delays the next read by the given time. */
    public Page<T> withWait(Duration wait) {
        return new Page<>(values, cursor, end, wait);
    }
}
