package io.holdfast.kafka;

import io.holdfast.functions.Function;
import java.io.IOException;

/** Serializes the key or the value of a record. */
public interface SerializationSchema<T> extends Function {
    /** The argument of {@code open}, which a schema passes on to the schemas that it uses. */
    interface InitializationContext {}

    /** Called in each subtask before the first record. */
    default void open(InitializationContext context) throws Exception {}

    byte[] serialize(T element) throws IOException;
}
