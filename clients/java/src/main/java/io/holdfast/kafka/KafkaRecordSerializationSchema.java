package io.holdfast.kafka;

import io.holdfast.connectors.Change;
import io.holdfast.functions.Function;
import io.holdfast.runtime.ChangeRows;
import io.holdfast.runtime.Rows;
import io.holdfast.runtime.SchemaCalls;
import java.io.IOException;
import java.util.Objects;

/** Converts a value into a record. */
public interface KafkaRecordSerializationSchema<T> extends Function {
    /** Describes the subtask in which the serializer runs. */
    record KafkaSinkContext(int getParallelInstanceId, int getNumberOfParallelInstances) {}

    /**
     * Builds records for one topic from a schema for values and an optional schema for keys. This class is its own builder, and
     * the setters return copies. A setter whose result is discarded still supplies a missing setting. In a job with Flink's
     * semantics, it also replaces one.
     *
     * @param calls not part of the API; the settings that result if every setter call takes effect
     */
    record Builder<T>(String topic, SerializationSchema<? super T> keys, SerializationSchema<? super T> values, SchemaCalls calls)
            implements KafkaRecordSerializationSchema<T> {
        public Builder(String topic, SerializationSchema<? super T> keys, SerializationSchema<? super T> values) {
            this(topic, keys, values, new SchemaCalls(topic, keys, values));
        }

        public Builder<T> setTopic(String name) {
            calls.topic = name;
            return new Builder<>(name, keys, values, calls);
        }

        public <V extends T> Builder<V> setKeySerializationSchema(SerializationSchema<V> schema) {
            calls.keys = schema;
            return new Builder<>(topic, schema, values, calls);
        }

        public <V extends T> Builder<V> setValueSerializationSchema(SerializationSchema<V> schema) {
            calls.values = schema;
            return new Builder<>(topic, keys, schema, calls);
        }

        /** Returns the schema. Later calls of this builder do not change it. */
        public KafkaRecordSerializationSchema<T> build() {
            Builder<T> all = asInFlink();
            Objects.requireNonNull(all.topic, "setTopic was not called");
            Objects.requireNonNull(all.values, "setValueSerializationSchema was not called");
            return topic == null || values == null ? all : new Builder<>(topic, keys != null ? keys : all.keys, values, all.calls);
        }

        @SuppressWarnings("unchecked")
        Builder<T> asInFlink() {
            return new Builder<>(calls.topic, (SerializationSchema<T>) calls.keys, (SerializationSchema<T>) calls.values);
        }

        @Override
        public void open(SerializationSchema.InitializationContext context, KafkaSinkContext sinkContext) throws Exception {
            values.open(context);
            if (keys != null && keys != values) {
                keys.open(context);
            }
        }

        @Override
        public ProducerRecord<byte[], byte[]> serialize(T element, KafkaSinkContext context, Long timestamp) throws IOException {
            return new ProducerRecord<>(null, keys == null ? null : keys.serialize(element), values.serialize(element));
        }
    }

    /** Returns a builder for a schema that writes to one topic. */
    static <T> Builder<T> builder() {
        return new Builder<>(null, null, null);
    }

    /**
     * Returns a schema that applies changes to a compacted topic. A record has the key of the change and the new row, both as JSON.
     * A delete becomes a tombstone.
     */
    static <R> KafkaRecordSerializationSchema<Change<R>> upserts(String topic) {
        return new Builder<Change<R>>(topic, change -> Rows.write(change.key()), ChangeRows::after);
    }

    /** Called in each subtask before the first value. */
    default void open(SerializationSchema.InitializationContext context, KafkaSinkContext sinkContext) throws Exception {}

    /** Serializes a value. Returning null skips the value. The timestamp is null if the job has no event time. */
    ProducerRecord<byte[], byte[]> serialize(T element, KafkaSinkContext context, Long timestamp) throws IOException;
}
