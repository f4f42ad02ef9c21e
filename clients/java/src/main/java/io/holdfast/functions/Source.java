package io.holdfast.functions;

/**
 * The type of a source, for parameters and variables as in Flink: {@code Source<T, ?, ?>}. It is a
 * {@link io.holdfast.kafka.KafkaSource}, a {@link io.holdfast.connectors.FileSource}, a {@link io.holdfast.connectors.PostgresSource},
 * a {@link io.holdfast.connectors.ConnectorSource} or a {@link io.holdfast.connectors.CursorSource}.
 */
public interface Source<T, S, C> {}
