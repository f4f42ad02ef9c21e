package io.holdfast.connectors;

import java.util.Map;

/** The formats of files and topics. */
public final class Formats {
    private Formats() {}

    /** Returns CSV with a header. Unless columns are declared, a source converts the text by the fields of its class. */
    public static Format csv() {
        return named("csv");
    }

    /** Returns JSON: an object on each line of a file, or in each message of a topic. */
    public static Format json() {
        return named("json");
    }

    /** Returns Parquet. A sink needs {@link Format#withColumns(String)}. */
    public static Format parquet() {
        return named("parquet");
    }

    /** Returns lines of text. A source reads them as {@code String}, and a sink writes the {@code toString} of each value. */
    public static Format text() {
        return named("text");
    }

    /** Returns the format of Kafka messages whose Avro, Protobuf or JSON schema is in the Schema Registry at this URL. */
    public static Format registry(String url) {
        return named("registry").with("registry.url", url);
    }

    /** Returns Debezium's events in the encoding {@link #json} or {@link #registry}. A source reads them as {@link Change}. */
    public static Format debezium(Format encoding) {
        return encoding.with("format", "debezium-" + encoding.name());
    }

    private static Format named(String name) {
        return new Format(Map.of("format", name));
    }
}
