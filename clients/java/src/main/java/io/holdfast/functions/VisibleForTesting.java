package io.holdfast.functions;

/** Marks what is visible only so that tests can use it. It has no effect. */
public @interface VisibleForTesting {}
