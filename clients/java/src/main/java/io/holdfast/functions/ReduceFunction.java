package io.holdfast.functions;

/** Combines two values into one: the result so far, and the next value. */
public interface ReduceFunction<T> extends Function {
    T reduce(T value1, T value2) throws Exception;
}
