package io.holdfast.functions;

/** The argument of {@code open}. This interface has no members. */
public interface OpenContext {}
