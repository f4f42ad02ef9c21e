package io.holdfast.functions;

/** Takes what a function puts out. */
public interface Collector<T> {
    /** Passes a value on. The next function gets a copy, unless the job has enabled object reuse. */
    void collect(T value);
}
