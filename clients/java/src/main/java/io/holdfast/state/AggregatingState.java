package io.holdfast.state;

/** A state that folds the values of each key into an accumulator. */
public interface AggregatingState<I, O> extends State {
    /** Returns the result so far, or null if no value was added. */
    O get() throws Exception;

    /** Folds one more value in. */
    void add(I value) throws Exception;
}
