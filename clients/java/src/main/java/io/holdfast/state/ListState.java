package io.holdfast.state;

import java.util.ArrayList;
import java.util.List;

/** A list for each key, or a list that belongs to a subtask. No element may be null. */
public interface ListState<T> extends State {
    /** Returns the elements, in the order in which they were added. */
    Iterable<T> get() throws Exception;

    /** Appends an element. */
    void add(T value) throws Exception;

    /** Appends elements. */
    default void addAll(List<T> values) throws Exception {
        for (T value : values) {
            add(value);
        }
    }

    /** Replaces all elements. */
    default void update(List<T> values) throws Exception {
        List<T> copy = new ArrayList<>(values);
        clear();
        addAll(copy);
    }
}
