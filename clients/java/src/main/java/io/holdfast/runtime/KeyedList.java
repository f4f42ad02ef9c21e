package io.holdfast.runtime;

import io.holdfast.simple.v1.Operation;
import io.holdfast.state.ListState;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.util.*;

/** A list state. It is changed element by element, so that each element expires separately. */
final class KeyedList<T> extends KeyedState implements ListState<T> {
    private final TypeInformation<T> type;
    private final Map<Integer, List<byte[]>> lists = new HashMap<>();
    /**
     * The elements added to each key's list while that list has not been read. Many functions add far more often than they read.
     */
    private final Map<Integer, List<byte[]>> added = new HashMap<>();

    KeyedList(Task task, int index, TypeInformation<T> type) {
        super(task, index);
        this.type = type;
    }

    @Override
    void reset(int keys) {
        lists.clear();
        added.clear();
    }

    private List<byte[]> list() throws IOException {
        int key = task.batch.key();
        if (!lists.containsKey(key)) {
            lists.put(key, parts(key));
            lists.get(key).addAll(added.getOrDefault(key, List.of()));
        }
        return lists.get(key);
    }

    @Override
    public Iterable<T> get() throws Exception {
        List<T> values = new ArrayList<>();
        for (byte[] element : list()) {
            values.add(type.decode(element));
        }
        if (refreshes && !values.isEmpty()) {
            update(values);
        }
        return Collections.unmodifiableList(values);
    }

    @Override
    public void add(T value) throws IOException {
        byte[] element = type.encode(Objects.requireNonNull(value, "a list state cannot hold null"));
        element = type.copier() == null ? element.clone() : element; // the function could still modify the encoded bytes
        change(task.batch.key(), Operation.OPERATION_ADD, null, element);
        (lists.containsKey(task.batch.key()) ? lists : added).computeIfAbsent(task.batch.key(), any -> new ArrayList<>()).add(element);
    }

    @Override
    public void clear() {
        lists.put(task.batch.key(), new ArrayList<>());
        change(task.batch.key(), Operation.OPERATION_SET, null, null);
    }
}
