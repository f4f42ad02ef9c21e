package io.holdfast.functions;

/** A {@link SourceFunction} with {@code open} and {@code close}. */
public abstract class RichSourceFunction<T> extends AbstractRichFunction implements SourceFunction<T> {}
