package io.holdfast.functions;

/** A {@link ParallelSourceFunction} with {@code open} and {@code close}, whose context has the index of its instance. */
public abstract class RichParallelSourceFunction<T> extends AbstractRichFunction implements ParallelSourceFunction<T> {}
