package io.holdfast.time;

import io.holdfast.functions.Function;
import java.time.Duration;

/** The Flink 1 equivalent of {@link WatermarkStrategy#forBoundedOutOfOrderness} with a timestamp assigner. */
public abstract class BoundedOutOfOrdernessTimestampExtractor<T> implements Function {
    private final Duration bound;

    public BoundedOutOfOrdernessTimestampExtractor(Duration maxOutOfOrderness) {
        bound = maxOutOfOrderness;
    }

    /** Returns the time of a value, in ms since 1970. */
    public abstract long extractTimestamp(T element);

    public long getMaxOutOfOrdernessInMillis() {
        return bound.toMillis();
    }
}
