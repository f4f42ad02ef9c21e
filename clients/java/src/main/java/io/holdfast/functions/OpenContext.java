package io.holdfast.functions;

/** The argument of {@code open}, which has no members. */
public interface OpenContext {}
