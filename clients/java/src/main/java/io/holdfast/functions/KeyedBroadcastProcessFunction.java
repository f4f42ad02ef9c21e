package io.holdfast.functions;

/** A process function for a keyed stream and a broadcast stream. */
public abstract class KeyedBroadcastProcessFunction<K, A, B, O> extends AbstractProcessFunction<K, O> {
    /** Called for each value of the first stream. */
    public abstract void processElement(A value, ReadOnlyContext ctx, Collector<O> out) throws Exception;

    /** Called in every subtask for each value of the broadcast stream. There is no current key. */
    public abstract void processBroadcastElement(B value, Context ctx, Collector<O> out) throws Exception;
}
