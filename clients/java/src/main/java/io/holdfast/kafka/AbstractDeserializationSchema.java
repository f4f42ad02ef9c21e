package io.holdfast.kafka;

import io.holdfast.types.TypeInformation;

/** A base class for a {@link DeserializationSchema}, as in Flink. */
public abstract class AbstractDeserializationSchema<T> implements DeserializationSchema<T> {
    private final TypeInformation<T> type;

    protected AbstractDeserializationSchema() {
        this(TypeInformation.ofType(Object.class));
    }

    protected AbstractDeserializationSchema(Class<T> type) {
        this(TypeInformation.of(type));
    }

    protected AbstractDeserializationSchema(TypeInformation<T> type) {
        this.type = type;
    }

    @Override
    public TypeInformation<T> getProducedType() {
        return type;
    }
}
