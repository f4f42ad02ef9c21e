package io.holdfast.runtime;

import io.holdfast.simple.v1.WindowAssigner;
import io.holdfast.time.TimeWindow;
import java.math.BigInteger;
import java.time.*;
import java.time.zone.ZoneOffsetTransition;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the tumbling, sliding and calendar windows that contain a given time, as a node does. {@link LocalWindows} uses this
 * class.
 */
final class AlignedWindows {
    private static final long DAY = 86_400_000;

    private final long size;
    private final long slide;
    private final long offset;
    private final int months;
    /** The length of a slice. Each window consists of a whole number of slices. */
    private final long step;
    private final ZoneId zone;

    AlignedWindows(WindowAssigner assigner) {
        size = assigner.getSizeMs();
        slide = assigner.getSlideMs() > 0 ? assigner.getSlideMs() : size;
        offset = assigner.getOffsetMs();
        months = assigner.getMonths();
        step = BigInteger.valueOf(size).gcd(BigInteger.valueOf(slide)).longValue();
        zone = assigner.getTimeZone().isEmpty() ? ZoneOffset.UTC : ZoneId.of(assigner.getTimeZone());
        if (!assigner.getTimeZone().isEmpty() && months == 0 && (step == 0 || step != slide)) {
            throw new IllegalArgumentException("with a time zone, the window size must be a multiple of the slide");
        }
    }

    /** Returns the windows that contain the given time, the last one first. */
    List<TimeWindow> at(long time) {
        if (months > 0) {
            return List.of(slice(time));
        }
        List<TimeWindow> windows = new ArrayList<>();
        if (zone == ZoneOffset.UTC) {
            long start = time - Math.floorMod(time - offset, slide);
            for (long before = 0; time - start + before < size; before += slide) {
                windows.add(new TimeWindow(start - before, start - before + size));
            }
            return windows;
        }
        for (TimeWindow first = slice(time); windows.size() < size / slide; first = slice(first.getStart() - 1)) {
            long end = first.getEnd();
            for (long more = size / slide - 1; more > 0; more--) {
                end = slice(end).getEnd();
            }
            windows.add(new TimeWindow(first.getStart(), end));
        }
        return windows;
    }

    /**
     * Returns the slice that contains the given time. When clocks are set back by a whole number of slices, each occurrence of
     * the repeated hour gets its own slices.
     */
    TimeWindow slice(long time) {
        long shown = time + ahead(time) - offset;
        if (months == 0 && (zone == ZoneOffset.UTC || step < DAY && isEven(time))) {
            long start = time - Math.floorMod(shown, step);
            return new TimeWindow(start, start + step);
        }
        LocalDate day = LocalDate.ofEpochDay(Math.floorDiv(shown, DAY));
        long index = months == 0 ? Math.floorDiv(shown, step) : Math.floorDiv(day.getYear() * 12L + day.getMonthValue() - 1, months);
        while (begin(index + 1) <= time) {
            index++;
        }
        return new TimeWindow(begin(index), begin(index + 1));
    }

    private boolean isEven(long time) {
        return (ahead(time - step - DAY) - ahead(time)) % step == 0 && (ahead(time + step + DAY) - ahead(time)) % step == 0;
    }

    private long ahead(long time) {
        return zone.getRules().getOffset(Instant.ofEpochMilli(time)).getTotalSeconds() * 1000L;
    }

    /**
     * Returns the instant at which the given slice starts: when the local clock first reaches or jumps past the slice's start
     * time.
     */
    private long begin(long index) {
        long shown = months == 0 ? index * step : LocalDate.of(0, 1, 1).plusMonths(index * months).toEpochDay() * DAY;
        LocalDateTime local = LocalDateTime.ofInstant(Instant.ofEpochMilli(shown + offset), ZoneOffset.UTC);
        ZoneOffsetTransition change = zone.getRules().getTransition(local);
        return (change != null && change.isGap() ? change.getInstant() : local.atZone(zone).toInstant()).toEpochMilli();
    }
}
