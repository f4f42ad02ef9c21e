package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.functions.*;
import io.holdfast.simple.v1.StateKind;
import io.holdfast.state.*;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.*;

/** The operator states of a task. They are objects on the heap, encoded for each checkpoint. */
final class OperatorStates implements OperatorStateStore, FunctionInitializationContext {
    private interface Held {
        byte[] encode() throws IOException;
    }

    private interface Restorer {
        Held restore(byte[] stored) throws IOException;
    }

    private final Task task;
    private final Map<Integer, Held> states = new HashMap<>();
    private final Map<StateDescriptor<?>, Held> known = new java.util.WeakHashMap<>();

    OperatorStates(Task task) {
        this.task = task;
    }

    List<ByteString> snapshot(Object function, long checkpointId) throws Exception {
        if (function instanceof CheckpointedFunction checkpointed) {
            checkpointed.snapshotState(() -> checkpointId);
        }
        List<ByteString> all = new ArrayList<>();
        for (int i = 0; i < task.declared.getOperatorStatesCount(); i++) {
            all.add(states.containsKey(i) ? ByteString.copyFrom(states.get(i).encode()) : restored(i));
        }
        int bytes = all.stream().mapToInt(ByteString::size).sum();
        if (bytes > Task.ROW_BYTES) {
            throw new IllegalStateException("the operator states have " + bytes + " bytes, more than any backend accepts");
        }
        return all;
    }

    private ByteString restored(int index) {
        return index < task.open.getOperatorStatesCount() ? task.open.getOperatorStates(index) : ByteString.EMPTY;
    }

    @SuppressWarnings("unchecked")
    private <S> S state(StateDescriptor<?> descriptor, StateKind kind, Restorer restorer) {
        return (S) known.computeIfAbsent(descriptor, any -> states.computeIfAbsent(
                task.indexOf(descriptor.toProto().toBuilder().setKind(kind).build(), false), index -> {
                    try {
                        return restorer.restore(restored(index).toByteArray());
                    } catch (IOException e) {
                        throw new UncheckedIOException("restoring the state " + descriptor.toProto().getName(), e);
                    }
                }));
    }

    private <T> ListState<T> list(ListStateDescriptor<T> descriptor, StateKind kind) {
        TypeInformation<List<T>> type = descriptor.getType().asExact().asList();
        return state(descriptor, kind, stored -> new HeldList<>(type, type.decode(stored)));
    }

    @Override
    public <T> ListState<T> getListState(ListStateDescriptor<T> descriptor) {
        return list(descriptor, StateKind.STATE_KIND_OPERATOR_LIST);
    }

    @Override
    public <T> ListState<T> getUnionListState(ListStateDescriptor<T> descriptor) {
        return list(descriptor, StateKind.STATE_KIND_UNION_LIST);
    }

    @Override
    public <K, V> BroadcastState<K, V> getBroadcastState(MapStateDescriptor<K, V> descriptor) {
        return state(descriptor, StateKind.STATE_KIND_BROADCAST, stored -> {
            Map<K, V> map = new LinkedHashMap<>();
            for (Iterator<byte[]> parts = Port.BYTES_LIST.decode(stored).iterator(); parts.hasNext();) {
                K key = descriptor.getKeyType().asExact().decode(parts.next());
                map.put(key, descriptor.getType().asExact().decode(parts.next()));
            }
            return new HeldMap<>(descriptor, map);
        });
    }

    @Override
    public boolean isRestored() {
        return task.open.getRestored();
    }

    @Override
    public OperatorStateStore getOperatorStateStore() {
        return this;
    }

    @Override
    public RuntimeContext getKeyedStateStore() {
        return task.keyedStates;
    }

    private record HeldList<T>(TypeInformation<List<T>> type, List<T> get) implements ListState<T>, Held {
        @Override
        public void add(T value) {
            get.add(Objects.requireNonNull(value, "a list state cannot hold null"));
        }

        @Override
        public void clear() {
            get.clear();
        }

        @Override
        public byte[] encode() throws IOException {
            return type.encode(get);
        }
    }

    private record HeldMap<K, V>(MapStateDescriptor<K, V> descriptor, Map<K, V> map) implements BroadcastState<K, V>, Held {
        @Override
        public V get(K key) {
            return map.get(key);
        }

        @Override
        public void put(K key, V value) {
            map.put(Objects.requireNonNull(key, "key"), Objects.requireNonNull(value, "a map state cannot hold null: use remove"));
        }

        @Override
        public void remove(K key) {
            map.remove(key);
        }

        @Override
        public Collection<Map.Entry<K, V>> entries() {
            return map.entrySet();
        }

        @Override
        public void clear() {
            map.clear();
        }

        @Override
        public byte[] encode() throws IOException {
            List<byte[]> parts = new ArrayList<>();
            for (Map.Entry<K, V> entry : map.entrySet()) {
                parts.add(descriptor.getKeyType().asExact().encode(entry.getKey()));
                parts.add(descriptor.getType().asExact().encode(entry.getValue()));
            }
            return Port.BYTES_LIST.encode(parts);
        }
    }
}
