package io.holdfast.connectors;

import io.holdfast.functions.Source;
import io.holdfast.kafka.RowDeserializationSchema;
import io.holdfast.runtime.RowColumns;
import io.holdfast.types.TypeHint;
import java.util.Map;

/**
 * Reads rows with any connector that the nodes provide. The nodes validate the connector's name and properties when the job
 * starts. The connector defines what a path is, such as a URL or a table. Methods change the source and return it.
 */
public final class ConnectorSource<T> implements Source<T, Object, Object> {
    private final io.holdfast.simple.v1.ConnectorSource.Builder proto = io.holdfast.simple.v1.ConnectorSource.newBuilder();
    private final RowDeserializationSchema<T> rows;

    ConnectorSource(String connector, String path, Map<String, String> properties, RowDeserializationSchema<T> rows) {
        this.rows = rows;
        String columns = RowColumns.declaration(rows.getRowType());
        if (!"csv".equals(properties.get("format"))) {
            proto.setRowType(columns);
        } else if (!columns.isEmpty()) {
            proto.putProperties("columns", columns);
        }
        proto.setConnector(connector).addPaths(path).putAllProperties(properties);
    }

    /** Returns a source of records or POJOs. */
    public static <T> ConnectorSource<T> of(String connector, String path, Map<String, String> properties, Class<T> type) {
        return new ConnectorSource<>(connector, path, properties, new RowDeserializationSchema<>(type));
    }

    /** Returns a source of a generic type, such as {@code Map<String, Object>}. */
    public static <T> ConnectorSource<T> of(String connector, String path, Map<String, String> properties, TypeHint<T> type) {
        return new ConnectorSource<>(connector, path, properties, new RowDeserializationSchema<>(type));
    }

    /** Adds another path. */
    public ConnectorSource<T> addPath(String path) {
        proto.addPaths(path);
        return this;
    }

    /** Sets a property. */
    public ConnectorSource<T> setProperty(String name, String value) {
        proto.putProperties(name, value);
        return this;
    }

    /** Returns the schema that turns the rows into values. */
    public RowDeserializationSchema<T> getDeserializer() {
        return rows;
    }

    /** Returns the source's description for a plan. */
    public io.holdfast.simple.v1.ConnectorSource toProto() {
        return proto.build();
    }
}
