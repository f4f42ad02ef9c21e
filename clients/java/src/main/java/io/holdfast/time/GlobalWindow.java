package io.holdfast.time;

/** A count window, which has no end in time. */
public record GlobalWindow() implements Window {
    @Override
    public long maxTimestamp() {
        return Long.MAX_VALUE;
    }
}
