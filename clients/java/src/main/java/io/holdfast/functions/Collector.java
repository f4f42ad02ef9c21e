package io.holdfast.functions;

/** Receives the values that a function emits. */
public interface Collector<T> {
    /** Passes a value on. The next function gets a copy, unless the job has enabled object reuse. */
    void collect(T value);
}
