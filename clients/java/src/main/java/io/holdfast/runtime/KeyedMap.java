package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.Found;
import io.holdfast.simple.v1.Operation;
import io.holdfast.state.MapState;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.*;

/**
 * A map state. Keys are equal if their bytes are, and are sorted either by their bytes or as Flink's RocksDB backend sorts them.
 */
final class KeyedMap<K, V> extends KeyedState implements MapState<K, V> {
    /**
     * The entries of a key's map that have been fetched or written during this call. Until the whole map is loaded, an entry that
     * is known to be missing has the value null.
     */
    private static final class Known {
        final Map<byte[], byte[]> entries;
        boolean whole;

        Known(Comparator<byte[]> order, boolean whole) {
            entries = new TreeMap<>(order);
            this.whole = whole;
        }

        /** Merges in the map's contents from the start of the call. */
        void complete(List<byte[]> parts) {
            for (int i = 0; i < parts.size(); i += 2) {
                if (!entries.containsKey(parts.get(i))) {
                    entries.put(parts.get(i), parts.get(i + 1));
                }
            }
            entries.values().removeIf(Objects::isNull);
            whole = true;
        }
    }

    private final TypeInformation<K> keyType;
    private final TypeInformation<V> type;
    private final Comparator<byte[]> order;
    private final Map<Integer, Known> maps = new HashMap<>();

    KeyedMap(Task task, int index, TypeInformation<K> keyType, TypeInformation<V> type) {
        super(task, index);
        boolean flink = task.node.graph.modes.flink();
        this.keyType = flink ? keyType.asExact() : keyType.asPlain();
        this.type = type;
        order = flink ? orderInRocksDb(keyType.name()) : Arrays::compareUnsigned;
    }

    /**
     * Returns Flink's order of keys. Flink writes numbers with their highest byte first, and prefixes a string with its length.
     */
    private static Comparator<byte[]> orderInRocksDb(String keyType) {
        return switch (keyType) {
            case "int64", "float64" -> (a, b) -> Long.compareUnsigned(littleEndian(a), littleEndian(b));
            case "string" -> Comparator.<byte[]>comparingInt(text -> text.length).thenComparing(Arrays::compareUnsigned);
            default -> Arrays::compareUnsigned;
        };
    }

    private static long littleEndian(byte[] number) {
        return ByteBuffer.wrap(number).order(ByteOrder.LITTLE_ENDIAN).getLong();
    }

    @Override
    void reset(int keys) {
        maps.clear();
    }

    private Known known() {
        return maps.computeIfAbsent(task.batch.key(), any -> new Known(order, false));
    }

    private Map<byte[], byte[]> map() throws IOException {
        Known known = known();
        if (!known.whole) {
            known.complete(parts(task.batch.key()));
        }
        return known.entries;
    }

    /** Returns the value of an entry. For a large map, it fetches only that entry. */
    private byte[] entry(byte[] mapKey) throws IOException {
        Known known = known();
        int key = task.batch.key();
        if (known.whole || !isLeftOut(key)) {
            return map().get(mapKey);
        } else if (!known.entries.containsKey(mapKey)) {
            Found found = task.read(readOf(key).setMapKey(ByteString.copyFrom(mapKey)));
            if (found.getWhole()) {
                known.complete(parts(found));
            } else {
                known.entries.put(mapKey, found.hasValue() ? found.getValue().toByteArray() : null);
            }
        }
        return known.entries.get(mapKey);
    }

    private byte[] bytesOf(K key) throws IOException {
        return keyType.encode(Objects.requireNonNull(key, "a map state cannot have null as a key")).clone();
    }

    private V read(byte[] key, byte[] value) throws IOException {
        if (refreshes && value != null) {
            change(task.batch.key(), Operation.OPERATION_PUT, key, value);
        }
        return type.decode(value);
    }

    /** Sets or removes an entry. This method throws no checked exceptions, so that iterators and entries can call it. */
    private void write(K key, V value) {
        try {
            byte[] keyBytes = bytesOf(key);
            byte[] bytes = value == null ? null : type.encode(value).clone();
            change(task.batch.key(), Operation.OPERATION_PUT, keyBytes, bytes);
            Known known = known();
            if (bytes == null && known.whole) {
                known.entries.remove(keyBytes);
            } else {
                known.entries.put(keyBytes, bytes);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public V get(K key) throws IOException {
        byte[] bytes = bytesOf(key);
        return read(bytes, entry(bytes));
    }

    @Override
    public void put(K key, V value) {
        write(key, Objects.requireNonNull(value, "a map state cannot hold null: use remove"));
    }

    @Override
    public void remove(K key) {
        write(key, null);
    }

    @Override
    public boolean isEmpty() throws IOException {
        return map().isEmpty();
    }

    @Override
    public void clear() {
        maps.put(task.batch.key(), new Known(order, true));
        change(task.batch.key(), Operation.OPERATION_SET, null, null);
    }

    @Override
    public Collection<Map.Entry<K, V>> entries() throws IOException {
        List<Map.Entry<K, V>> entries = new ArrayList<>();
        for (Map.Entry<byte[], byte[]> stored : map().entrySet()) {
            entries.add(new AbstractMap.SimpleEntry<>(keyType.decode(stored.getKey()), read(stored.getKey(), stored.getValue())) {
                @Override
                public V setValue(V value) {
                    put(getKey(), value);
                    return super.setValue(value);
                }
            });
        }
        return new java.util.AbstractList<>() {
            @Override
            public Map.Entry<K, V> get(int i) {
                return entries.get(i);
            }

            @Override
            public Map.Entry<K, V> remove(int i) {
                write(entries.get(i).getKey(), null);
                return entries.remove(i);
            }

            @Override
            public int size() {
                return entries.size();
            }
        };
    }
}
