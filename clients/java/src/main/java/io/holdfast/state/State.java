package io.holdfast.state;

/** What all states can do. */
public interface State {
    /** Removes the content. For a keyed state, that is the content for the current key. */
    void clear();
}
