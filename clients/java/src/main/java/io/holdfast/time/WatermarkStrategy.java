package io.holdfast.time;

import io.holdfast.runtime.Durations;
import io.holdfast.simple.v1.Watermarks;
import java.time.Duration;

/**
 * Says how a source derives event time and watermarks from its records.
 *
 * @param watermarks the settings for the plan, or null for the defaults
 * @param assigner null if the timestamps of the Kafka records are used
 */
public record WatermarkStrategy<T>(Watermarks watermarks, SerializableTimestampAssigner<T> assigner) {
    /**
     * Returns the strategy for jobs without event time. If the job does use windows or timers, records may be up to 5 seconds out
     * of order.
     */
    public static <T> WatermarkStrategy<T> noWatermarks() {
        return new WatermarkStrategy<>(null, null);
    }

    /** Returns a strategy for records that arrive in the order of their timestamps. */
    public static <T> WatermarkStrategy<T> forMonotonousTimestamps() {
        return forBoundedOutOfOrderness(Duration.ZERO);
    }

    /** Returns a strategy for records that may be up to this much older than an earlier record. */
    public static <T> WatermarkStrategy<T> forBoundedOutOfOrderness(Duration bound) {
        long millis = Durations.atLeast(0, "the out-of-orderness", bound);
        return new WatermarkStrategy<>(Watermarks.newBuilder().setOutOfOrdernessMs(millis).build(), null);
    }

    /** Extracts the event time from each value with the given assigner. */
    public WatermarkStrategy<T> withTimestampAssigner(SerializableTimestampAssigner<T> timestamps) {
        return new WatermarkStrategy<>(watermarks, timestamps);
    }

    /**
     * Sets how long a partition must be without records before it stops holding back time. The default is 5 s. In strict time, a
     * silent partition holds back time forever by default.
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

    /** Makes a source wait while it is more than {@code maxDrift} ahead of the slowest source in its group. */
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
