package io.holdfast.time;

/** The two clocks: event time from the records, and processing time from the nodes. */
public enum TimeDomain { EVENT_TIME, PROCESSING_TIME }
