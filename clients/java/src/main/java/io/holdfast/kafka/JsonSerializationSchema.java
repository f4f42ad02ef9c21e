package io.holdfast.kafka;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.holdfast.functions.SerializableSupplier;
import io.holdfast.runtime.BeanJson;
import io.holdfast.types.Types;
import java.io.IOException;

/**
 * Writes an object's fields as JSON, as {@link Types#POJO} does. In a job with Flink's semantics, it uses the getters, as Flink's
 * schema does.
 */
public class JsonSerializationSchema<T> implements SerializationSchema<T> {
    private final BeanJson mapping;

    public JsonSerializationSchema() {
        this(null);
    }

    /** Writes with a mapper of your own. */
    public JsonSerializationSchema(SerializableSupplier<ObjectMapper> mapper) {
        mapping = new BeanJson(mapper);
    }

    @Override
    public void open(InitializationContext context) {
        mapping.open(context);
    }

    @Override
    public byte[] serialize(T element) throws IOException {
        return mapping.write(element);
    }
}
