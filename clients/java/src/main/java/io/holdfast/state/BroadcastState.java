package io.holdfast.state;

/** A map that each subtask keeps. It is the same in all subtasks as long as they all make the same changes. */
public interface BroadcastState<K, V> extends MapState<K, V> {}
