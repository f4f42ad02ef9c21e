package io.holdfast.state;

import java.io.IOException;

/** One value for each key. */
public interface ValueState<T> extends State {
    /** Returns the value or, if there is none, the descriptor's default or null. */
    T value() throws IOException;

    /** Sets the value. Passing null clears the state. */
    void update(T value) throws IOException;
}
