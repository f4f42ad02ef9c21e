package io.holdfast.state;

import java.util.Map;

/** A read-only map. */
public interface ReadOnlyBroadcastState<K, V> {
    /** Returns the value of a key, or null if there is none. */
    V get(K key) throws Exception;

    /** Reports whether the key has a value. */
    default boolean contains(K key) throws Exception {
        return get(key) != null;
    }

    /** Returns the entries, which must not be changed. */
    Iterable<Map.Entry<K, V>> immutableEntries() throws Exception;
}
