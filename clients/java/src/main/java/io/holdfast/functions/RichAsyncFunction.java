package io.holdfast.functions;

/** An {@link AsyncFunction} with {@code open} and {@code close}. As in Flink, it has no keyed state. */
public abstract class RichAsyncFunction<I, O> extends AbstractRichFunction implements AsyncFunction<I, O> {}
