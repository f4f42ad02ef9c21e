package io.holdfast.time;

/** A window of time or of a count. */
public interface Window {
    /** Returns the last millisecond of the window. */
    long maxTimestamp();
}
