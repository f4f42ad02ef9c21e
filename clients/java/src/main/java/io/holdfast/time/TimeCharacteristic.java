package io.holdfast.time;

/** The argument of Flink 1's {@code setStreamTimeCharacteristic}. */
public enum TimeCharacteristic { ProcessingTime, IngestionTime, EventTime }
