package io.holdfast.kafka;

import io.holdfast.functions.Function;
import io.holdfast.types.TypeInformation;
import java.io.IOException;

/** Deserializes the value of a record. */
public interface DeserializationSchema<T> extends Function {
    /** The argument of {@code open}, which a schema passes on to the schemas that it uses. */
    interface InitializationContext {}

    /** Called in each subtask before the first record. */
    default void open(InitializationContext context) throws Exception {}

    /** Deserializes a message, which is null for a tombstone. Returning null skips the record. */
    T deserialize(byte[] message) throws IOException;

    /** Never called: {@link KafkaSource#setBounded} says where a source ends. */
    default boolean isEndOfStream(T nextElement) {
        return false;
    }

    /** Returns the type of the stream. */
    default TypeInformation<T> getProducedType() {
        return TypeInformation.ofType(Object.class);
    }
}
