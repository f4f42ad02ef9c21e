package io.holdfast;

import io.holdfast.functions.ReduceFunction;

/**
 * The function of {@code sum}, {@code min} or {@code max}. {@code kind} names the aggregate, so that the nodes can refuse a new
 * program version that computes a different aggregate.
 */
record FieldReducer<T>(String kind, ReduceFunction<T> function) implements ReduceFunction<T> {
    @Override
    public T reduce(T value1, T value2) throws Exception {
        return function.reduce(value1, value2);
    }
}
