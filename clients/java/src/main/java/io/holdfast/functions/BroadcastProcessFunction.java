package io.holdfast.functions;

/** A process function for a stream without keys and a broadcast stream. */
public abstract class BroadcastProcessFunction<A, B, O> extends KeyedBroadcastProcessFunction<Object, A, B, O> {}
