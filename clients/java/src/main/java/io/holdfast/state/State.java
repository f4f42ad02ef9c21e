package io.holdfast.state;

/** The methods that all states have. */
public interface State {
    /** Removes the content. For a keyed state, that is the content for the current key. */
    void clear();
}
