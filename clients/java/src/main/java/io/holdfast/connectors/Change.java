package io.holdfast.connectors;

import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;

/**
 * A change of a row in a database. A table join and a {@link PostgresSink} with a key apply changes.
 *
 * @param key the columns of the primary key; empty if they are not known
 * @param before the former row, or null. Most databases send only the row's key, and only for a delete
 * @param after the new row; null for a delete
 * @param time when the database made the change, or null
 * @param absent the columns of {@link #row} that the database has not sent, such as large values that an update has not
 *     changed. An upsert or a table join keeps such a column's former value, unless the program has set the field
 */
public record Change<T>(Op op, Map<String, Object> key, T before, T after, Instant time, Set<String> absent) {
    /** Debezium's c, u, d and r. READ is a row of a snapshot. */
    public enum Op { CREATE, UPDATE, DELETE, READ }

    public Change {
        if ((Objects.requireNonNull(op, "op") == Op.DELETE) != (after == null)) {
            throw new IllegalArgumentException("the new row must be null for a delete and non-null otherwise, but this change is " + op);
        }
        key = Objects.requireNonNullElse(key, Map.of());
        absent = Objects.requireNonNullElse(absent, Set.of());
    }

    /** Returns a change that inserts or updates the row. */
    public static <T> Change<T> upsert(T row) {
        return new Change<>(Op.UPDATE, null, null, row, null, null);
    }

    /** Returns a change that deletes the row with the same key. */
    public static <T> Change<T> delete(T row) {
        return new Change<>(Op.DELETE, null, row, null, null, null);
    }

    /** Returns the new row, or for a delete the former one. */
    public T row() {
        return after != null ? after : before;
    }

    /**
     * Converts both rows. The key and the absent columns are unchanged, so the new rows must use the same names for those
     * columns.
     */
    public <R> Change<R> map(Function<? super T, ? extends R> convert) {
        return new Change<>(op, key, before == null ? null : convert.apply(before), after == null ? null : convert.apply(after), time,
                absent);
    }
}
