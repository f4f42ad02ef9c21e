package io.holdfast.runtime;

import io.holdfast.simple.v1.Operation;
import io.holdfast.state.ValueState;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;

/** A value state. Only the last value of a key in a call goes into the answer. */
final class KeyedValue<T> extends KeyedState implements ValueState<T> {
    private static final byte[] CLEARED = new byte[0];

    private final TypeInformation<T> type;
    private final T defaultValue;
    /** By key; null where nothing was written. */
    private byte[][] written;

    KeyedValue(Task task, int index, TypeInformation<T> type, T defaultValue) {
        super(task, index);
        this.type = type;
        this.defaultValue = defaultValue;
    }

    @Override
    void reset(int keys) {
        written = new byte[keys][];
    }

    @Override
    void end() {
        for (int key = 0; key < written.length; key++) {
            if (written[key] != null) {
                change(key, Operation.OPERATION_SET, null, written[key] == CLEARED ? null : written[key]);
            }
        }
    }

    @Override
    public T value() throws IOException {
        int key = task.batch.key();
        if (refreshes && written[key] == null) {
            written[key] = brought.get(key, Types.BYTES);
        }
        T value = written[key] == null ? brought.get(key, type) : written[key] == CLEARED ? null : type.decode(written[key]);
        // A copy of the default, which a function may change.
        return value != null ? value : type.decode(type.encode(defaultValue));
    }

    @Override
    public void update(T value) throws IOException {
        byte[] bytes = value instanceof byte[] ? type.encode(value).clone() : type.encode(value);
        Task.checkSize(Task.size(bytes), Task.STATE_BYTES);
        written[task.batch.key()] = bytes == null ? CLEARED : bytes;
    }

    @Override
    public void clear() {
        written[task.batch.key()] = CLEARED;
    }
}
