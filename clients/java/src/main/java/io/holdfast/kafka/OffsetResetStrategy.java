package io.holdfast.kafka;

/** Where a source starts if its group has no offset. With NONE the job fails. */
public enum OffsetResetStrategy { EARLIEST, LATEST, NONE }
