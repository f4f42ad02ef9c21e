package io.holdfast.functions;

/** A {@link ParallelSourceFunction} with {@code open} and {@code close}. The runtime context provides the instance's index. */
public abstract class RichParallelSourceFunction<T> extends AbstractRichFunction implements ParallelSourceFunction<T> {}
