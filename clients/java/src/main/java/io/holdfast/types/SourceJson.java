package io.holdfast.types;

import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.util.ClassUtil;
import io.holdfast.runtime.Original;
import io.holdfast.runtime.RowShape;
import java.io.IOException;
import java.lang.reflect.Type;

/** Reads the JSON of a source's records. Unlike stored JSON, it may spell names, numbers and nulls as a file may. */
final class SourceJson {
    /** Refuses what Jackson would change: a fraction in an integer, and null in a primitive. */
    private static final ObjectMapper STRICT = Json.MAPPER.copy()
            .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
            .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
            .registerModule(new SimpleModule("primitives").setDeserializerModifier(new BeanDeserializerModifier() {
                @Override
                public JsonDeserializer<?> modifyDeserializer(DeserializationConfig config, BeanDescription type,
                        JsonDeserializer<?> given) {
                    return given.handledType() != null && given.handledType().isPrimitive() ? new ZeroIfAbsent(given) : given;
                }
            }));

    /** Lets a record's primitive be absent, as the field of a POJO may be. {@link RowShape} then refuses an absent number. */
    private static final class ZeroIfAbsent extends DelegatingDeserializer {
        ZeroIfAbsent(JsonDeserializer<?> ofPrimitive) {
            super(ofPrimitive);
        }

        @Override
        protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> ofPrimitive) {
            return new ZeroIfAbsent(ofPrimitive);
        }

        @Override
        public Object getAbsentValue(DeserializationContext context) {
            return ClassUtil.defaultValue(handledType());
        }
    }

    private final QuickJson quick;
    private final ObjectReader reader;
    private final RowShape shape;

    SourceJson(JavaType type) {
        quick = new QuickJson(type);
        reader = STRICT.readerFor(type);
        shape = new RowShape(type);
    }

    Object read(byte[] data, int at, int length) throws IOException {
        return shape.read(data, at, length, this::readExact);
    }

    private Object readExact(byte[] data, int at, int length) throws IOException {
        Object value = quick.readRecord(data, at, length);
        return value != null ? value : shape.checked(reader.readValue(data, at, length), data, at, length);
    }

    /** Reads a value and notes its content, or returns null if {@link #read} must read it. */
    Original readOriginal(byte[] data, int at, int length, Type javaType) {
        shape.watch(data, at, length);
        return quick.readOriginal(data, at, length, javaType, () -> !shape.mayBeRespelled(data, at, length));
    }
}
