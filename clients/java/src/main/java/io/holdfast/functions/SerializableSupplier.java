package io.holdfast.functions;

import java.util.function.Supplier;

/** Makes an object in each subtask, such as a mapper for JSON. */
public interface SerializableSupplier<T> extends Supplier<T>, Function {}
