package io.holdfast.functions;

/** Takes values and does nothing with them. */
public class DiscardingSink<T> implements Sink<T>, SinkFunction<T> {}
