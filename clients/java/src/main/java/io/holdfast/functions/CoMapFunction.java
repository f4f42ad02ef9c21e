package io.holdfast.functions;

/** A {@link MapFunction} for each of two connected streams. */
public interface CoMapFunction<A, B, O> extends Function {
    /** Handles a value of the first stream. */
    O map1(A value) throws Exception;

    /** Handles a value of the second stream. */
    O map2(B value) throws Exception;
}
