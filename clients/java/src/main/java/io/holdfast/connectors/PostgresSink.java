package io.holdfast.connectors;

import java.util.LinkedHashMap;
import java.util.Map;

/** Writes to an existing table. The nodes connect to the database, so the program needs no driver. See docs/guides/postgres.md. */
public final class PostgresSink<T> implements RowSink<T> {
    /** Collects the settings of a sink. */
    public static final class Builder<T> {
        private final Map<String, String> properties = new LinkedHashMap<>();
        private String table = "";

        private Builder() {}

        /** Sets the database, as {@code postgres://user@host:5432/database}. */
        public Builder<T> setUrl(String url) {
            return setProperty("url", url);
        }

        /** Sets the table, as {@code table} or {@code schema.table}. */
        public Builder<T> setTable(String table) {
            this.table = table;
            return this;
        }

        /** Names the columns of a unique index. The sink then upserts instead of inserting, and applies each {@link Change}. */
        public Builder<T> setKey(String... columns) {
            return setProperty("key", String.join(",", columns));
        }

        /** Names the node-side secret that holds the password: {@code ${env:HOLDFAST_SECRET_NAME}} or {@code ${file:NAME}}. */
        public Builder<T> setPassword(String reference) {
            return setProperty("password", reference);
        }

        /** Sets any property listed in docs/reference/connector-properties.md. */
        public Builder<T> setProperty(String name, String value) {
            properties.put(name, value);
            return this;
        }

        /** Returns the sink. Later calls of this builder do not change it. */
        public PostgresSink<T> build() {
            if (!properties.containsKey("url") || table.isEmpty()) {
                throw new IllegalStateException("a PostgreSQL sink needs a database and a table: call setUrl and setTable");
            }
            return new PostgresSink<>(ConnectorSink.of("postgres", table, properties));
        }
    }

    private final ConnectorSink<T> sink;

    private PostgresSink(ConnectorSink<T> sink) {
        this.sink = sink;
    }

    /** Returns a builder for a sink, which inserts rows by default. */
    public static <T> Builder<T> builder() {
        return new Builder<>();
    }

    @Override
    public io.holdfast.simple.v1.ConnectorSink toProto() {
        return sink.toProto();
    }
}
