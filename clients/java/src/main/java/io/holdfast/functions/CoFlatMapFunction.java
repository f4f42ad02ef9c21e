package io.holdfast.functions;

/** A {@link FlatMapFunction} for each of two connected streams. */
public interface CoFlatMapFunction<A, B, O> extends Function {
    /** Handles a value of the first stream. */
    void flatMap1(A value, Collector<O> out) throws Exception;

    /** Handles a value of the second stream. */
    void flatMap2(B value, Collector<O> out) throws Exception;
}
