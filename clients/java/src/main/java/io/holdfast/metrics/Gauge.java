package io.holdfast.metrics;

/** Gives a value on demand. Only numbers and booleans are reported. */
@FunctionalInterface
public interface Gauge<T> {
    /** Returns the value. As in Flink another thread calls it, about once a second, so it cannot read keyed state. */
    T getValue();
}
