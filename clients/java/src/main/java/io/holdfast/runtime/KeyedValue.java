package io.holdfast.runtime;

import io.holdfast.simple.v1.Operation;
import io.holdfast.state.ValueState;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;

/**
 * A value state. The answer to a call includes only the last value written for each key. If values can be copied, the earlier
 * ones are never encoded.
 */
final class KeyedValue<T> extends KeyedState implements ValueState<T> {
    private static final byte[] CLEARED = new byte[0];
    /** Stands for a value that was written and is not encoded yet. */
    private static final byte[] COPIED = new byte[0];

    private final TypeInformation<T> type;
    private final T defaultValue;
    /** The written values by key, with null for keys that were not written. */
    private byte[][] written;
    /** A private copy of each key's value. An element is null if the value is not known or cannot be copied. */
    private Object[] copies;
    /** For each key, the index of the record that wrote the value. */
    private int[] writers;
    private final Copier.Room room = new Copier.Room();

    KeyedValue(Task task, int index, TypeInformation<T> type, T defaultValue) {
        super(task, index);
        this.type = type;
        this.defaultValue = defaultValue;
    }

    @Override
    void reset(int keys) {
        written = new byte[keys][];
        copies = new Object[keys];
        writers = new int[keys];
    }

    @Override
    @SuppressWarnings("unchecked")
    void end() throws IOException {
        for (int key = 0; key < written.length; key++) {
            if (written[key] == COPIED) {
                written[key] = type.encode((T) copies[key]);
            }
            if (written[key] != null) {
                change(writers[key], key, Operation.OPERATION_SET, null, written[key] == CLEARED ? null : written[key]);
            }
        }
    }

    @Override
    public T value() throws IOException {
        int key = task.batch.key();
        if (refreshes && written[key] == null) {
            written[key] = brought.get(key, Types.BYTES);
        }
        T value = copyOf(copies[key]);
        if (value == null) {
            value = decoded(key);
            copies[key] = written[key] == COPIED ? copies[key] : copyOf(value);
        }
        // Return a copy of the default, because a function may change the returned value.
        return value != null ? value : type.decode(type.encode(defaultValue));
    }

    @SuppressWarnings("unchecked")
    private T decoded(int key) throws IOException {
        byte[] bytes = written[key] == COPIED ? type.encode((T) copies[key]) : written[key];
        return bytes == null ? brought.get(key, type) : bytes == CLEARED ? null : type.decode(bytes);
    }

    @SuppressWarnings("unchecked")
    private T copyOf(Object value) {
        return value == null || type.copier() == null ? null : (T) room.copy(type.copier(), value);
    }

    @Override
    public void update(T value) throws IOException {
        int key = task.batch.key();
        T copy = copyOf(value);
        byte[] bytes = copy != null ? COPIED : value instanceof byte[] ? type.encode(value).clone() : type.encode(value);
        Task.checkSize(Task.size(bytes), Task.STATE_BYTES);
        written[key] = bytes == null ? CLEARED : bytes;
        copies[key] = copy;
        writers[key] = task.batch.index;
    }

    @Override
    public void clear() {
        written[task.batch.key()] = CLEARED;
        copies[task.batch.key()] = null;
    }
}
