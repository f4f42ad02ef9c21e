package io.holdfast.metrics;

/** Gives a value on demand. Only numbers and booleans are reported. */
@FunctionalInterface
public interface Gauge<T> {
    /**
     * Returns the value. As in Flink, another thread calls this method about once a second, so the method cannot read keyed
     * state.
     */
    T getValue();
}
