package io.holdfast.time;

/** The clocks, and the timers of the key in hand. A key has at most one timer for each clock and time. */
public interface TimerService {
    /** How far event time has come; {@code Long.MIN_VALUE} at first. In {@code onTimer} it is the watermark that fires the timer. */
    long currentWatermark();

    /** The clock of the nodes when they sent the batch in hand. */
    long currentProcessingTime();

    /** Has {@code onTimer} called once the watermark reaches the time. */
    void registerEventTimeTimer(long time);

    /** Has {@code onTimer} called once the clock reaches the time. */
    void registerProcessingTimeTimer(long time);

    /** Deletes the timer, if there is one. */
    void deleteEventTimeTimer(long time);

    /** Deletes the timer, if there is one. */
    void deleteProcessingTimeTimer(long time);
}
