package io.holdfast.state;

import java.util.AbstractList;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** A snapshot of the keys or the values of a map state. Removing an element removes its entry from the state. */
final class EntryParts<K, V, T> extends AbstractList<T> {
    private final MapState<K, V> state;
    private final List<K> keys = new ArrayList<>();
    private final List<T> parts = new ArrayList<>();

    EntryParts(MapState<K, V> state, Function<Map.Entry<K, V>, T> part) throws Exception {
        this.state = state;
        for (Map.Entry<K, V> entry : state.entries()) {
            keys.add(entry.getKey());
            parts.add(part.apply(entry));
        }
    }

    @Override
    public T get(int index) {
        return parts.get(index);
    }

    @Override
    public int size() {
        return parts.size();
    }

    @Override
    public T remove(int index) {
        try {
            state.remove(keys.get(index));
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("an entry of a map state cannot be removed", e);
        }
        keys.remove(index);
        return parts.remove(index);
    }
}
