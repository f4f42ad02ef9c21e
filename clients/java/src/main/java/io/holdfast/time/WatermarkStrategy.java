package io.holdfast.time;

import io.holdfast.runtime.Durations;
import io.holdfast.simple.v1.Watermarks;
import java.time.Duration;

/**
 * Says how a source derives event time and watermarks from its records.
 *
 * @param watermarks what the plan has; null for the defaults
 * @param assigner null where the times of the Kafka records count
 */
public record WatermarkStrategy<T>(Watermarks watermarks, SerializableTimestampAssigner<T> assigner) {
    /** For jobs without event time. If the job has windows or timers after all, records may be 5 seconds late. */
    public static <T> WatermarkStrategy<T> noWatermarks() {
        return new WatermarkStrategy<>(null, null);
    }

    /** For records that come in the order of their times. */
    public static <T> WatermarkStrategy<T> forMonotonousTimestamps() {
        return forBoundedOutOfOrderness(Duration.ZERO);
    }

    /** For records that may be up to this much older than an earlier record. */
    public static <T> WatermarkStrategy<T> forBoundedOutOfOrderness(Duration bound) {
        long millis = Durations.atLeast(0, "the out-of-orderness", bound);
        return new WatermarkStrategy<>(Watermarks.newBuilder().setOutOfOrdernessMs(millis).build(), null);
    }

    /** Takes the times from the values. */
    public WatermarkStrategy<T> withTimestampAssigner(SerializableTimestampAssigner<T> timestamps) {
        return new WatermarkStrategy<>(watermarks, timestamps);
    }

    /**
     * Sets how long a partition must be without records before it stops holding back time. The default is 5 s; in strict
     * time, forever.
     */
    public WatermarkStrategy<T> withIdleness(Duration idle) {
        return with(change().setIdleMs(Durations.positive("the idleness", idle)));
    }

    /**
     * Sets how long all partitions must be idle before time continues by the clock. The default is 10 s; null means never.
     */
    public WatermarkStrategy<T> withQuietTime(Duration quiet) {
        return with(change().setNeverQuiet(quiet == null).setQuietMs(quiet == null ? 0 : Durations.positive("quiet", quiet)));
    }

    /** A source that is ahead of the slowest of its group by more than the drift waits. */
    public WatermarkStrategy<T> withWatermarkAlignment(String group, Duration maxDrift) {
        return with(change().setAlignmentGroup(group).setMaxDriftMs(Durations.positive("the drift", maxDrift)));
    }

    private Watermarks.Builder change() {
        return watermarks == null ? Watermarks.newBuilder().setOutOfOrdernessMs(5_000) : watermarks.toBuilder();
    }

    private WatermarkStrategy<T> with(Watermarks.Builder changed) {
        return new WatermarkStrategy<>(changed.build(), assigner);
    }
}
