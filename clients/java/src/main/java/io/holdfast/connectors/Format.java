package io.holdfast.connectors;

import io.holdfast.runtime.RowColumns;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.Map;

/**
 * Describes how the nodes turn files or Kafka messages into rows, and back. {@link Formats} creates a format, and each method
 * returns a copy. The nodes validate the properties, which docs/reference/connector-properties.md lists.
 */
public record Format(Map<String, String> properties) {
    public Format {
        properties = Map.copyOf(properties);
    }

    /** Returns the property {@code format}, such as "csv". */
    public String name() {
        return properties.getOrDefault("format", "");
    }

    /** Sets any property, such as {@code csv.field-delimiter}. */
    public Format with(String property, String value) {
        Map<String, String> all = new HashMap<>(properties);
        all.put(property, value);
        return new Format(all);
    }

    /** Declares the columns of files in the notation of Flink SQL: {@code "id BIGINT NOT NULL, amount DECIMAL(12,2)"}. */
    public Format withColumns(String columns) {
        return with("columns", columns);
    }

    /**
     * Declares a column for each field of a class. A Parquet sink with decimals cannot use this method, because Parquet needs the
     * precision of each decimal, which a class does not specify.
     */
    public Format withColumns(Class<?> type) {
        String columns = RowColumns.declaration(type);
        if (columns.isEmpty()) {
            throw new IllegalArgumentException("columns need a record or a class with fields, got " + type.getName());
        }
        return withColumns(columns);
    }

    /** Sets the time zone, a region or UTC, that is used to convert between instants and times without an offset. */
    public Format withTimeZone(ZoneId zone) {
        return with("time-zone", zone.equals(ZoneOffset.UTC) ? "UTC" : zone.getId());
    }
}
