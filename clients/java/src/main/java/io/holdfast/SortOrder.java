package io.holdfast;

import io.holdfast.functions.KeySelector;
import java.io.Serializable;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.*;
import java.util.Objects;
import java.util.UUID;

/**
 * Specifies a field by which {@link WindowedStream#top} sorts values, and the sort direction. A field may be a number, a text, a
 * time or a boolean. Nulls come last in either direction.
 */
public final class SortOrder<T> implements Serializable {
    final String direction;
    private final KeySelector<T, ?> field;

    private SortOrder(String direction, KeySelector<T, ?> field) {
        this.direction = direction;
        this.field = Objects.requireNonNull(field, "the field to sort by is null");
    }

    /** Sorts the values with the greatest field first. */
    public static <T> SortOrder<T> descending(KeySelector<T, ?> field) {
        return new SortOrder<>("desc", field);
    }

    /** Sorts the values with the least field first. */
    public static <T> SortOrder<T> ascending(KeySelector<T, ?> field) {
        return new SortOrder<>("asc", field);
    }

    /** Returns the field of a value in the form that the nodes compare (rule S32). */
    byte[] sortField(T value) throws Exception {
        return encoded(field.getKey(value)).getBytes(StandardCharsets.UTF_8);
    }

    private static String encoded(Object field) {
        if (field == null) {
            return "";
        } else if (field instanceof Number) {
            return "n" + field;
        } else if (field instanceof CharSequence || field instanceof Character || field instanceof UUID) {
            return "s" + field;
        } else if (field instanceof Boolean truth) {
            return truth ? "b1" : "b0";
        }
        Instant time = instantOf(field);
        return "t" + BigDecimal.valueOf(time.getEpochSecond()).add(BigDecimal.valueOf(time.getNano(), 9));
    }

    private static Instant instantOf(Object field) {
        if (field instanceof Instant || field instanceof OffsetDateTime || field instanceof ZonedDateTime) {
            return Instant.from((java.time.temporal.TemporalAccessor) field);
        } else if (field instanceof LocalDateTime local) {
            return local.toInstant(ZoneOffset.UTC);
        } else if (field instanceof LocalDate day) {
            return instantOf(day.atStartOfDay());
        } else if (field instanceof LocalTime time) {
            return instantOf(time.atDate(LocalDate.EPOCH));
        } else if (field instanceof Duration duration) {
            return Instant.EPOCH.plus(duration);
        }
        throw new IllegalArgumentException("a field to sort by must be a number, a text, a time of java.time, a boolean or null, but is a "
                + field.getClass().getName());
    }
}
