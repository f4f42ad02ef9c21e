package io.holdfast.functions;

/** Marks an element that is visible only for tests. The annotation has no effect. */
public @interface VisibleForTesting {}
