package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.functions.*;
import io.holdfast.simple.v1.Call;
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
    /** For each call of the latest round, the actions that revert its changes, newest first. */
    private final Deque<Deque<Runnable>> reverts = new ArrayDeque<>();
    private long round;

    OperatorStates(Task task) {
        this.task = task;
    }

    /** Reverts the changes that the node has undone, and begins to note those of a call (rule S12). */
    void begin(Call call) {
        for (int i = 0; i < call.getUndoneCalls() && !reverts.isEmpty(); i++) {
            reverts.pop().forEach(Runnable::run);
        }
        if (call.getRound() != round) {
            reverts.clear();
            round = call.getRound();
        }
        if (round != 0 && task.declared.getOperatorStatesCount() > 0) {
            reverts.push(new ArrayDeque<>());
        }
    }

    private void note(Runnable revert) {
        if (!reverts.isEmpty()) {
            reverts.peek().push(revert);
        }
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
        return state(descriptor, kind, stored -> new HeldList<>(this, type, type.decode(stored)));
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
            return new HeldMap<>(this, descriptor, map);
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

    private record HeldList<T>(OperatorStates owner, TypeInformation<List<T>> type, List<T> get) implements ListState<T>, Held {
        @Override
        public void add(T value) {
            get.add(Objects.requireNonNull(value, "a list state cannot hold null"));
            owner.note(() -> {
                if (!get.isEmpty() && get.get(get.size() - 1) == value) { // an iterator may have removed it
                    get.remove(get.size() - 1);
                }
            });
        }

        @Override
        public void clear() {
            List<T> before = new ArrayList<>(get);
            owner.note(() -> get.addAll(0, before));
            get.clear();
        }

        @Override
        public byte[] encode() throws IOException {
            return type.encode(get);
        }
    }

    private record HeldMap<K, V>(OperatorStates owner, MapStateDescriptor<K, V> descriptor, Map<K, V> map)
            implements BroadcastState<K, V>, Held {
        @Override
        public V get(K key) {
            return map.get(key);
        }

        @Override
        public void put(K key, V value) {
            Objects.requireNonNull(value, "a map state cannot hold null: use remove");
            changed(key, map.put(Objects.requireNonNull(key, "key"), value));
        }

        @Override
        public void remove(K key) {
            changed(key, map.remove(key));
        }

        private void changed(K key, V before) {
            owner.note(() -> map.compute(key, (same, now) -> before));
        }

        @Override
        public Collection<Map.Entry<K, V>> entries() {
            return map.entrySet();
        }

        @Override
        public void clear() {
            Map<K, V> before = new LinkedHashMap<>(map);
            owner.note(() -> map.putAll(before));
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
