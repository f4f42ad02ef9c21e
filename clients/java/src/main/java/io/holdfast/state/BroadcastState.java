package io.holdfast.state;

/** A map that each subtask keeps. The map is the same in all subtasks as long as all subtasks make the same changes. */
public interface BroadcastState<K, V> extends MapState<K, V> {}
