package io.holdfast.functions;

/** Folds values into an accumulator, and makes a result of that. */
public interface AggregateFunction<I, A, O> extends Function {
    /** The accumulator of no values. */
    A createAccumulator();

    /** The accumulator with one more value. */
    A add(I value, A accumulator);

    /** The result for the values that were added. */
    O getResult(A accumulator);

    /** Merges the accumulators of two sessions. Without this method, sessions keep every value until they close. */
    default A merge(A a, A b) {
        throw new UnsupportedOperationException("merge");
    }
}
