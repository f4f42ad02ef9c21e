package io.holdfast.metrics;

/** Measures the distribution of values. Any thread may use it. */
public interface Histogram {
    /** Adds a value. It ignores infinities and NaN. */
    void update(double value);

    /** Returns the number of values so far. */
    long getCount();
}
