package io.holdfast.connectors;

import io.holdfast.functions.Source;
import io.holdfast.kafka.RowDeserializationSchema;
import java.util.Map;

/**
 * Reads tables, and then follows their changes. The nodes connect to the database, so the program needs no driver. A URL has the
 * form {@code postgres://user@host:5432/database}. Methods change the source and return it; docs/guides/postgres-source.md has the rules.
 */
public final class PostgresSource<T> implements Source<T, Object, Object> {
    private final ConnectorSource<T> source;

    private PostgresSource(String url, String table, RowDeserializationSchema<T> rows) {
        source = new ConnectorSource<>("postgres", table, Map.of("url", url), rows);
    }

    /** Returns a source of the changes of a table, which begins with its present rows. Rows are records, POJOs or maps. */
    public static <R> PostgresSource<Change<R>> changes(String url, String table, Class<R> type) {
        return new PostgresSource<>(url, table, RowDeserializationSchema.ofChanges(type));
    }

    /** Returns a source of the rows of a table, and then of each inserted row. An update or a delete suspends the job. */
    public static <T> PostgresSource<T> inserts(String url, String table, Class<T> type) {
        return new PostgresSource<>(url, table, new RowDeserializationSchema<>(type)).setProperty("emit", "inserts");
    }

    /** Adds another table. */
    public PostgresSource<T> addTable(String table) {
        source.addPath(table);
        return this;
    }

    /** Makes the source read its tables and end. It then needs no replication slot. */
    public PostgresSource<T> once() {
        return setProperty("scan.startup.mode", "snapshot");
    }

    /** Names the node-side secret that holds the password: {@code ${env:HOLDFAST_SECRET_NAME}} or {@code ${file:NAME}}. */
    public PostgresSource<T> setPassword(String reference) {
        return setProperty("password", reference);
    }

    /** Names the column with the timestamp of each record: an instant, or ms since 1970. */
    public PostgresSource<T> setEventTime(String column) {
        return setProperty("event-time", column);
    }

    /** Sets any property listed in docs/reference/connector-properties.md. */
    public PostgresSource<T> setProperty(String name, String value) {
        source.setProperty(name, value);
        return this;
    }

    /** Returns the schema that turns the rows into values. */
    public RowDeserializationSchema<T> getDeserializer() {
        return source.getDeserializer();
    }

    /** Returns the source's description for a plan. */
    public io.holdfast.simple.v1.ConnectorSource toProto() {
        return source.toProto();
    }
}
