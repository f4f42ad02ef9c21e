package io.holdfast.kafka;

import io.holdfast.connectors.Format;
import io.holdfast.functions.Sink;
import io.holdfast.runtime.Modes;
import java.util.*;

/** Writes to Kafka topics. This class is its own builder. docs/reference/kafka.md lists the properties. */
public final class KafkaSink<T> implements Sink<T> {
    private final Settings<io.holdfast.simple.v1.KafkaSink.Builder> settings;

    private KafkaSink(Settings<io.holdfast.simple.v1.KafkaSink.Builder> settings) {
        this.settings = settings;
    }

    /** Returns a builder for a sink, which by default has the job's guarantee: exactly-once, unless the job says otherwise. */
    public static <T> KafkaSink<T> builder() {
        return new KafkaSink<>(new Settings<>(io.holdfast.simple.v1.KafkaSink.newBuilder()));
    }

    /** Sets the broker addresses, which the nodes must be able to reach. */
    public KafkaSink<T> setBootstrapServers(String servers) {
        return setProperty("bootstrap.servers", servers);
    }

    /** Declares all topics that your serializer may name. Records that name none go to the first. */
    public KafkaSink<T> setTopics(String... topics) {
        settings.change().clearTopics().addAllTopics(List.of(topics));
        return this;
    }

    public KafkaSink<T> setRecordSerializer(KafkaRecordSerializationSchema<T> schema) {
        settings.setSchema(schema);
        return schema instanceof KafkaRecordSerializationSchema.Builder<T> built ? setTopics(built.topic()) : this;
    }

    /**
     * Makes the nodes encode each value, as a row, in this format. For keys or headers, also set a record serializer that writes
     * the values with a {@link RowSerializationSchema}.
     */
    public KafkaSink<T> setFormat(Format format) {
        settings.change().putAllProperties(format.properties());
        SerializationSchema<T> rows = new RowSerializationSchema<>();
        return settings.now().schema() != null ? this
                : setRecordSerializer((value, context, time) -> new ProducerRecord<>(null, rows.serialize(value)));
    }

    public KafkaSink<T> setDeliveryGuarantee(DeliveryGuarantee guarantee) {
        settings.change().setGuarantee(guarantee.name().toLowerCase(Locale.ROOT).replace('_', '-'));
        return this;
    }

    /** Has no effect: the nodes name the transactions, after the job and the sink. */
    public KafkaSink<T> setTransactionalIdPrefix(String prefix) {
        return this;
    }

    public KafkaSink<T> setProperty(String name, String value) {
        settings.change().putProperties(name, value);
        return this;
    }

    public KafkaSink<T> setKafkaProducerConfig(Properties properties) {
        settings.change().putAllProperties(KafkaSource.texts(properties));
        return this;
    }

    /** Checks that the settings are complete, and returns the sink. */
    public KafkaSink<T> build() {
        toProto();
        return new KafkaSink<>(settings.build());
    }

    /** Returns a sink with the settings that apply under the given modes. The stream calls this method. */
    @SuppressWarnings("unchecked")
    public KafkaSink<T> in(Modes modes) {
        Settings.Snapshot chosen = settings.in(modes, "KafkaSink");
        KafkaSink<T> sink = new KafkaSink<>(new Settings<>(((io.holdfast.simple.v1.KafkaSink) chosen.proto()).toBuilder()));
        sink.settings.setSchema(chosen.schema());
        if (chosen.schema() instanceof KafkaRecordSerializationSchema.Builder<?> built) {
            KafkaRecordSerializationSchema.Builder<?> all = built.asInFlink();
            List<Object> released = Arrays.asList(built.topic(), built.keys(), built.values());
            String difference = "the record schema for the topic " + built.topic()
                    + " lacks a setting: a setter of its builder returns a copy, which was not used. Chain the calls";
            if (!released.equals(modes.choose(released, Arrays.asList(all.topic(), all.keys(), all.values()), difference))) {
                sink.setRecordSerializer((KafkaRecordSerializationSchema<T>) all);
            }
        }
        return sink;
    }

    /** Returns the serializer. A sink for dead letters needs none. */
    @SuppressWarnings("unchecked")
    public KafkaRecordSerializationSchema<T> getRecordSerializer() {
        return (KafkaRecordSerializationSchema<T>) Objects.requireNonNull(settings.now().schema(), "setRecordSerializer was not called");
    }

    /** Returns the sink's description for a plan. */
    public io.holdfast.simple.v1.KafkaSink toProto() {
        io.holdfast.simple.v1.KafkaSink sink = (io.holdfast.simple.v1.KafkaSink) settings.now().proto();
        if (sink.getTopicsCount() == 0) {
            throw new IllegalStateException("a Kafka sink must know its topics before it runs: call setTopics");
        }
        return sink;
    }
}
