package io.holdfast.kafka;

import io.holdfast.simple.v1.Offsets;
import io.holdfast.simple.v1.PartitionOffset;
import java.util.Locale;
import java.util.Map;

/** An offset in each partition at which a source begins or ends. */
public record OffsetsInitializer(Offsets toProto) {
    /** The first record. */
    public static OffsetsInitializer earliest() {
        return new OffsetsInitializer(Offsets.newBuilder().setMode("earliest-offset").build());
    }

    /** The end. */
    public static OffsetsInitializer latest() {
        return new OffsetsInitializer(Offsets.newBuilder().setMode("latest-offset").build());
    }

    /** Selects the first record at or after this time, in ms since 1970. */
    public static OffsetsInitializer timestamp(long time) {
        return new OffsetsInitializer(Offsets.newBuilder().setMode("timestamp").setTimestamp(time).build());
    }

    /** Selects the committed offsets of the source's group, which must exist. */
    public static OffsetsInitializer committedOffsets() {
        return committedOffsets(OffsetResetStrategy.NONE);
    }

    /** Selects the committed offsets of the source's group, or else the offsets that the strategy selects. */
    public static OffsetsInitializer committedOffsets(OffsetResetStrategy reset) {
        String strategy = reset.name().toLowerCase(Locale.ROOT);
        return new OffsetsInitializer(Offsets.newBuilder().setMode("group-offsets").setResetStrategy(strategy).build());
    }

    /** These offsets. */
    public static OffsetsInitializer offsets(Map<TopicPartition, Long> offsets) {
        Offsets.Builder all = Offsets.newBuilder().setMode("specific-offsets");
        offsets.forEach((place, offset) -> all.addOffsets(
                PartitionOffset.newBuilder().setTopic(place.topic()).setPartition(place.partition()).setOffset(offset)));
        return new OffsetsInitializer(all.build());
    }
}
