package io.holdfast.runtime;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Set;

/** Lets an integer field accept a whole float such as 4.0. Jackson's own setting for that would also truncate 4.5. */
final class RowIntegers extends SimpleModule {
    static final RowIntegers MODULE = new RowIntegers();

    private static final Set<Class<?>> INTEGERS = Set.of(byte.class, Byte.class, short.class, Short.class, int.class, Integer.class,
            long.class, Long.class, BigInteger.class);
    private static final int MOST_ZEROS = 38;

    private static final class Whole extends DelegatingDeserializer {
        Whole(JsonDeserializer<?> ofIntegers) {
            super(ofIntegers);
        }

        @Override
        protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> ofIntegers) {
            return new Whole(ofIntegers);
        }

        @Override
        public Object deserialize(JsonParser in, DeserializationContext context) throws IOException {
            BigDecimal number = in.hasToken(JsonToken.VALUE_NUMBER_FLOAT) ? in.getDecimalValue().stripTrailingZeros() : null;
            if (number == null || number.scale() > 0 || number.scale() < -MOST_ZEROS) {
                return super.deserialize(in, context);
            }
            try (JsonParser digits = Rows.MAPPER.createParser(number.toPlainString())) {
                digits.nextToken();
                return super.deserialize(digits, context);
            }
        }
    }

    private RowIntegers() {
        setDeserializerModifier(new BeanDeserializerModifier() {
            @Override
            public JsonDeserializer<?> modifyDeserializer(DeserializationConfig config, BeanDescription type, JsonDeserializer<?> given) {
                return INTEGERS.contains(type.getBeanClass()) ? new Whole(given) : given;
            }
        });
    }
}
