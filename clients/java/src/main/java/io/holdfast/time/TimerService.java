package io.holdfast.time;

/** Reads the clocks, and sets timers for the current key. A key has at most one timer for each clock, time and name. */
public interface TimerService {
    /**
     * Returns a service that sets and deletes timers with this name, so that {@code onTimer} can tell them apart by {@code
     * ctx.timerName()}. The name must not contain the character U+0000.
     */
    default TimerService named(String name) {
        throw new UnsupportedOperationException("this timer service has no named timers");
    }

    /**
     * Returns the watermark, which is {@code Long.MIN_VALUE} at first. In {@code onTimer} it is the watermark that fired the
     * timer.
     */
    long currentWatermark();

    /** Returns the time at which the nodes sent the current batch. */
    long currentProcessingTime();

    /** Sets a timer that calls {@code onTimer} once the watermark reaches the time. */
    void registerEventTimeTimer(long time);

    /** Sets a timer that calls {@code onTimer} once the clock reaches the time. */
    void registerProcessingTimeTimer(long time);

    /** Deletes the timer, if there is one. */
    void deleteEventTimeTimer(long time);

    /** Deletes the timer, if there is one. */
    void deleteProcessingTimeTimer(long time);
}
