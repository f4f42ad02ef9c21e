package io.holdfast.metrics;

/** Counts events. Any thread may use it. */
public interface Counter {
    /** Adds n. */
    void inc(long n);

    /** Adds one. */
    default void inc() {
        inc(1);
    }

    /** Subtracts n. */
    default void dec(long n) {
        inc(-n);
    }

    /** Subtracts one. */
    default void dec() {
        inc(-1);
    }

    /** Returns the current count. */
    long getCount();
}
