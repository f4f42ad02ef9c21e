package io.holdfast.state;

/** The states that belong to a subtask. */
public interface OperatorStateStore {
    /** Returns a list whose elements are redistributed when the parallelism changes. */
    <T> ListState<T> getListState(ListStateDescriptor<T> descriptor);

    /** Returns a list that contains the elements of all subtasks after a restore. */
    <T> ListState<T> getUnionListState(ListStateDescriptor<T> descriptor);

    /** Returns a map that is the same in all subtasks. */
    <K, V> BroadcastState<K, V> getBroadcastState(MapStateDescriptor<K, V> descriptor);
}
