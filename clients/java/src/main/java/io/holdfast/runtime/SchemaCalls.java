package io.holdfast.runtime;

import io.holdfast.kafka.SerializationSchema;

/** The newest argument of each setter of a builder of record schemas. All copies of one builder share it. */
public final class SchemaCalls {
    public String topic;
    public SerializationSchema<?> keys;
    public SerializationSchema<?> values;

    public SchemaCalls(String topic, SerializationSchema<?> keys, SerializationSchema<?> values) {
        this.topic = topic;
        this.keys = keys;
        this.values = values;
    }
}
