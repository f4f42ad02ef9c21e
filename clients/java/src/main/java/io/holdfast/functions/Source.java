package io.holdfast.functions;

/**
 * The type of a source, for parameters and variables as in Flink: {@code Source<T, ?, ?>}. The nodes read sources, so
 * {@link io.holdfast.kafka.KafkaSource} is the only one, and a program cannot implement another.
 */
public interface Source<T, S, C> {}
