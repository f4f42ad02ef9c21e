package io.holdfast.functions;

/** Turns each value into any number of results. */
public interface FlatMapFunction<T, O> extends Function {
    void flatMap(T value, Collector<O> out) throws Exception;
}
