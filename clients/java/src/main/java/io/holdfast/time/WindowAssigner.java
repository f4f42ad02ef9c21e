package io.holdfast.time;

import io.holdfast.runtime.Durations;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;

/** Defines time windows. {@link TumblingEventTimeWindows} and similar classes create one. */
public record WindowAssigner(io.holdfast.simple.v1.WindowAssigner toProto) {
    static WindowAssigner sliding(Duration size, Duration slide, Duration offset, boolean processingTime) {
        return new WindowAssigner(io.holdfast.simple.v1.WindowAssigner.newBuilder().setProcessingTime(processingTime)
                .setSizeMs(Durations.positive("the size of a window", size)).setOffsetMs(offset.toMillis())
                .setSlideMs(size.equals(slide) ? 0 : Durations.positive("the slide of a window", slide)).build());
    }

    static WindowAssigner weeks(Duration offset) {
        Duration week = Duration.ofDays(7);
        Duration fromThursday = offset.plusDays(4); // 1970 began on a Thursday
        return sliding(week, week, Duration.ofMillis(Math.floorMod(fromThursday.toMillis(), week.toMillis())), false);
    }

    static WindowAssigner months(int months, Duration offset) {
        if (offset.isNegative() || offset.toDays() >= 28) {
            throw new IllegalArgumentException(
                    "the offset of a monthly, quarterly or yearly window must be at least 0 and less than 28 days, but is "
                    + offset);
        }
        return new WindowAssigner(io.holdfast.simple.v1.WindowAssigner.newBuilder().setMonths(months).setOffsetMs(offset.toMillis())
                .build());
    }

    static WindowAssigner sessions(Duration gap, boolean processingTime) {
        return new WindowAssigner(io.holdfast.simple.v1.WindowAssigner.newBuilder().setProcessingTime(processingTime)
                .setGapMs(Durations.positive("the gap between sessions", gap)).build());
    }

    /** Returns windows that follow the local time of a zone, such as Europe/Berlin or +08:00, instead of UTC. */
    public WindowAssigner in(ZoneId zone) {
        return new WindowAssigner(toProto.toBuilder().setTimeZone(zone.getId()).build());
    }

    /**
     * Returns the windows in the form that the nodes accept. A zone with a fixed UTC offset becomes a window offset. For windows
     * of months, such a zone becomes a zone name such as UTC+08:00 instead.
     */
    @Override
    public io.holdfast.simple.v1.WindowAssigner toProto() {
        String zone = toProto.getTimeZone();
        long slide = toProto.getSlideMs() > 0 ? toProto.getSlideMs() : toProto.getSizeMs();
        if (slide == 0 && toProto.getMonths() == 0 || !zone.matches("Z|UT|(UTC?|GMT)?[+-].*")) {
            return toProto;
        }
        ZoneOffset fixed = ZoneId.of(zone).getRules().getOffset(Instant.EPOCH);
        if (toProto.getMonths() > 0) {
            return toProto.toBuilder().setTimeZone(ZoneId.ofOffset("UTC", fixed).getId()).build();
        }
        long ahead = fixed.getTotalSeconds() * 1000L;
        return toProto.toBuilder().clearTimeZone().setOffsetMs(Math.floorMod(toProto.getOffsetMs() - ahead, slide)).build();
    }
}
