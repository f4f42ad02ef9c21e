package io.holdfast.functions;

/** Decides which values to keep. */
public interface FilterFunction<T> extends Function {
    boolean filter(T value) throws Exception;
}
