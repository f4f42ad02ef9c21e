package io.holdfast.kafka;

import io.holdfast.connectors.Format;
import io.holdfast.functions.Function;
import io.holdfast.functions.Source;
import io.holdfast.runtime.ChangeRows;
import io.holdfast.runtime.Modes;
import io.holdfast.runtime.RowColumns;
import io.holdfast.types.TypeHint;
import java.lang.reflect.Type;
import java.util.*;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Reads Kafka topics. This class is its own builder. docs/reference/kafka.md lists the properties. */
public final class KafkaSource<T> implements Source<T, Object, Object> {
    /** The start of a builder until the program sets one. It is compared by identity. */
    private static final io.holdfast.simple.v1.Offsets BUILDER_START = OffsetsInitializer.earliest().toProto();

    private final Settings<io.holdfast.simple.v1.KafkaSource.Builder> settings;

    private KafkaSource(Settings<io.holdfast.simple.v1.KafkaSource.Builder> settings) {
        this.settings = settings;
    }

    private KafkaSource() {
        this(new Settings<>(io.holdfast.simple.v1.KafkaSource.newBuilder()));
    }

    /** Creates a source that starts at the offsets of {@code group.id}, or else where {@code auto.offset.reset} says. */
    public KafkaSource(String topic, DeserializationSchema<T> schema, Properties properties) {
        this();
        setTopics(topic).setValueOnlyDeserializer(schema).setProperties(properties);
    }

    /**
     * Returns a builder for a source. By default it starts at the offsets of its group, or else at the earliest offsets. With Flink's
     * semantics it ignores the group's offsets.
     */
    public static <T> KafkaSource<T> builder() {
        KafkaSource<T> source = new KafkaSource<>();
        source.settings.change().setStart(BUILDER_START);
        return source;
    }

    /** Sets the broker addresses, which the nodes must be able to reach. */
    public KafkaSource<T> setBootstrapServers(String servers) {
        return setProperty("bootstrap.servers", servers);
    }

    public KafkaSource<T> setGroupId(String group) {
        return setProperty("group.id", group);
    }

    public KafkaSource<T> setTopics(String... topics) {
        return setTopics(List.of(topics));
    }

    public KafkaSource<T> setTopics(List<String> topics) {
        settings.change().clearTopics().addAllTopics(topics);
        return this;
    }

    /** Reads all topics whose whole name matches. The nodes interpret the pattern as RE2, and ignore the pattern's flags. */
    public KafkaSource<T> setTopicPattern(Pattern pattern) {
        settings.change().setTopicPattern(pattern.pattern());
        return this;
    }

    /** Sets where a job without a checkpoint starts reading. */
    public KafkaSource<T> setStartingOffsets(OffsetsInitializer offsets) {
        settings.change().setStart(offsets.toProto());
        return this;
    }

    /** Makes the source end before these offsets. */
    public KafkaSource<T> setBounded(OffsetsInitializer offsets) {
        settings.change().setStop(offsets.toProto());
        return this;
    }

    public KafkaSource<T> setProperty(String name, String value) {
        settings.change().putProperties(name, value);
        return this;
    }

    public KafkaSource<T> setProperties(Properties properties) {
        settings.change().putAllProperties(texts(properties));
        return this;
    }

    public KafkaSource<T> setValueOnlyDeserializer(DeserializationSchema<T> schema) {
        settings.setSchema(schema);
        return this;
    }

    /** Sets a deserializer that also gets keys, headers and positions, which costs more than values alone. */
    public KafkaSource<T> setDeserializer(KafkaRecordDeserializationSchema<T> schema) {
        settings.setSchema(schema);
        return this;
    }

    /**
     * Makes the nodes decode each message into a row, and reads the rows as a record or a POJO. The format replaces the
     * deserializer.
     */
    public KafkaSource<T> setFormat(Format format, Class<T> type) {
        return setFormat(format, new RowDeserializationSchema<>(type));
    }

    /** Like {@link #setFormat(Format, Class)}, for a generic type such as {@code Change<User>}. */
    public KafkaSource<T> setFormat(Format format, TypeHint<T> type) {
        return setFormat(format, new RowDeserializationSchema<>(type));
    }

    private KafkaSource<T> setFormat(Format format, RowDeserializationSchema<T> rows) {
        Type type = rows.getRowType();
        if (format.name().startsWith("debezium") && !ChangeRows.isChange(type) && !RowColumns.declaration(type).isEmpty()) {
            throw new IllegalArgumentException("Debezium's events are changes: read them with new TypeHint<Change<" + type.getTypeName()
                    + ">>() {}");
        }
        settings.change().putAllProperties(format.properties());
        return setValueOnlyDeserializer(rows);
    }

    /** For a source with a format, names the column that holds each record's timestamp, as an instant or in ms since 1970. */
    public KafkaSource<T> setEventTime(String column) {
        return setProperty("event-time", column);
    }

    /** Checks that a deserializer is set, and returns the source. */
    public KafkaSource<T> build() {
        getDeserializer();
        return new KafkaSource<>(settings.build());
    }

    /** Returns a source with the settings that apply under the given modes. The environment calls this method. */
    public KafkaSource<T> in(Modes modes) {
        Settings.Snapshot chosen = settings.in(modes, "KafkaSource");
        var proto = ((io.holdfast.simple.v1.KafkaSource) chosen.proto()).toBuilder();
        if (proto.getStart() == BUILDER_START && proto.containsProperties("group.id") && !modes.flink()) {
            proto.clearStart();
        }
        KafkaSource<T> source = new KafkaSource<>(new Settings<>(proto));
        source.settings.setSchema(chosen.schema());
        return source;
    }

    /** Returns the deserializer, which is either of the two kinds of schema. */
    public Function getDeserializer() {
        return Objects.requireNonNull(settings.now().schema(), "neither setValueOnlyDeserializer nor setDeserializer was called");
    }

    /** Returns the source's description for a plan. */
    public io.holdfast.simple.v1.KafkaSource toProto() {
        boolean whole = !(settings.now().schema() instanceof DeserializationSchema<?>);
        return ((io.holdfast.simple.v1.KafkaSource) settings.now().proto()).toBuilder()
                .setWithKeys(whole).setWithHeaders(whole).setWithPositions(whole).setWithTimestamps(whole).build();
    }

    /**
     * Converts properties to strings. The result includes the default properties, and values that are not strings, such as
     * numbers.
     */
    static Map<String, String> texts(Properties properties) {
        Map<String, String> texts = new HashMap<>();
        properties.stringPropertyNames().forEach(name -> texts.put(name, properties.getProperty(name)));
        properties.forEach((name, value) -> texts.put(name.toString(), value instanceof Collection<?> list
                ? list.stream().map(String::valueOf).collect(Collectors.joining(",")) : value.toString()));
        return texts;
    }
}
