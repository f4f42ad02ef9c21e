package io.holdfast.runtime;

import io.holdfast.kafka.SerializationSchema;

/** The last argument passed to each setter of a record schema's builder. All copies of one builder share this object. */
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
