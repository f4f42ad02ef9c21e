package io.holdfast.kafka;

import io.holdfast.runtime.Rows;
import java.io.IOException;

/** Writes values or keys as rows, for a sink that has a format. Null stays null. */
public final class RowSerializationSchema<T> implements SerializationSchema<T> {
    @Override
    public byte[] serialize(T element) throws IOException {
        return element == null ? null : Rows.write(element);
    }
}
