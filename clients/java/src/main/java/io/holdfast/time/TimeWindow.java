package io.holdfast.time;

/** The time from the start up to, but not including, the end. */
public record TimeWindow(long getStart, long getEnd) implements Window {
    @Override
    public long maxTimestamp() {
        return getEnd - 1;
    }

    @Override
    public String toString() {
        return "[" + getStart + ", " + getEnd + ")";
    }
}
