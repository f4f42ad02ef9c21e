package io.holdfast;

/** What happens to the checkpoints of a job that is cancelled or fails. */
public enum ExternalizedCheckpointRetention { NO_EXTERNALIZED_CHECKPOINTS, DELETE_ON_CANCELLATION, RETAIN_ON_CANCELLATION }
