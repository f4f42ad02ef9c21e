package io.holdfast;

/** Whether, after a failure, the state reflects each record exactly once or at least once. */
public enum CheckpointingMode { EXACTLY_ONCE, AT_LEAST_ONCE }
