package io.holdfast.time;

import io.holdfast.functions.Function;

/** Extracts the event time of a value, given the timestamp of its Kafka record. */
public interface SerializableTimestampAssigner<T> extends Function {
    long extractTimestamp(T element, long recordTimestamp);
}
