package io.holdfast.connectors;

import io.holdfast.functions.Sink;

/** A sink to which the nodes write records, POJOs or maps as rows, exactly once. It can also take dead letters. */
public sealed interface RowSink<T> extends Sink<T> permits ConnectorSink, FileSink, PostgresSink {
    /** Returns the sink's description for a plan. */
    io.holdfast.simple.v1.ConnectorSink toProto();
}
