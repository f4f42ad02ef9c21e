package io.holdfast.functions;

/**
 * The argument of {@code sinkTo}: a {@link io.holdfast.kafka.KafkaSink}, a {@link io.holdfast.connectors.RowSink}, a {@link
 * PrintSink} or a {@link DiscardingSink}. For a sink of your own, write a {@link io.holdfast.connectors.CommittedSink} or a
 * {@link SinkFunction}.
 */
public interface Sink<T> {}
