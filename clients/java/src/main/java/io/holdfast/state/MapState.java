package io.holdfast.state;

import java.util.*;

/** A map for each key. Neither its keys nor its values are null. */
public interface MapState<K, V> extends State, ReadOnlyBroadcastState<K, V> {
    /** Sets the value of a key. */
    void put(K key, V value) throws Exception;

    /** Removes the entry of a key. */
    void remove(K key) throws Exception;

    /** Returns the entries. {@code Iterator.remove} and {@code Entry.setValue} change the state. */
    Collection<Map.Entry<K, V>> entries() throws Exception;

    /** Sets several values. */
    default void putAll(Map<K, V> map) throws Exception {
        for (Map.Entry<K, V> entry : map.entrySet()) {
            put(entry.getKey(), entry.getValue());
        }
    }

    /** As {@link #entries}. */
    default Iterator<Map.Entry<K, V>> iterator() throws Exception {
        return entries().iterator();
    }

    /** Returns a snapshot of the keys. {@code Iterator.remove} removes the entry from the state. */
    default Iterable<K> keys() throws Exception {
        return new EntryParts<>(this, Map.Entry::getKey);
    }

    /** Returns a snapshot of the values. {@code Iterator.remove} removes the entry from the state. */
    default Iterable<V> values() throws Exception {
        return new EntryParts<>(this, Map.Entry::getValue);
    }

    /** Reports whether the map has no entries. */
    default boolean isEmpty() throws Exception {
        return entries().isEmpty();
    }

    @Override
    default Iterable<Map.Entry<K, V>> immutableEntries() throws Exception {
        return Collections.unmodifiableCollection(entries());
    }
}
