package io.holdfast.functions;

/** Extracts the key of a value. The key must not be null. */
public interface KeySelector<T, K> extends Function {
    K getKey(T value) throws Exception;
}
