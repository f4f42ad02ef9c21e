package io.holdfast.functions;

/** Turns each value into one result. */
public interface MapFunction<T, O> extends Function {
    O map(T value) throws Exception;
}
