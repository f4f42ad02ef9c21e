package io.holdfast.connectors;

import java.util.Map;

/**
 * Writes rows exactly once with any connector that the nodes provide. The nodes validate the connector's name and properties when
 * the job starts. The connector defines what a target is, such as a URL or a table. A sink with the property {@code key} upserts
 * and applies each {@link Change}, and any other sink appends.
 */
public final class ConnectorSink<T> implements RowSink<T> {
    private final io.holdfast.simple.v1.ConnectorSink.Builder proto = io.holdfast.simple.v1.ConnectorSink.newBuilder();

    private ConnectorSink() {}

    /** Returns a sink of the named connector. */
    public static <T> ConnectorSink<T> of(String connector, String target, Map<String, String> properties) {
        ConnectorSink<T> sink = new ConnectorSink<>();
        sink.proto.setConnector(connector).setTarget(target).putAllProperties(properties);
        return sink;
    }

    /** Sets a property, and returns this sink. */
    public ConnectorSink<T> setProperty(String name, String value) {
        proto.putProperties(name, value);
        return this;
    }

    @Override
    public io.holdfast.simple.v1.ConnectorSink toProto() {
        return proto.build();
    }
}
