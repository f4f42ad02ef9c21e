package io.holdfast.functions;

/** Folds values into an accumulator, and computes a result from the accumulator. */
public interface AggregateFunction<I, A, O> extends Function {
    /** Returns an accumulator that has seen no values. */
    A createAccumulator();

    /** Returns the accumulator with one more value added. */
    A add(I value, A accumulator);

    /** Returns the result for the values that were added. */
    O getResult(A accumulator);

    /** Merges the accumulators of two sessions. Without this method, sessions keep every value until the session closes. */
    default A merge(A a, A b) {
        throw new UnsupportedOperationException("merge");
    }
}
