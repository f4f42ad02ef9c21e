package io.holdfast.runtime;

import io.holdfast.simple.v1.*;

/** A keyed state during a call: what the call has brought, and the changes for the answer. */
abstract class KeyedState {
    final Task task;
    /** Reading counts as writing, for a TTL. */
    final boolean refreshes;
    ColumnReader brought;
    private final int index;
    private final Changes.Builder changes = Changes.newBuilder();
    private final ColumnWriter values = new ColumnWriter();
    private final ColumnWriter mapKeys = new ColumnWriter();

    KeyedState(Task task, int index) {
        this.task = task;
        this.index = index;
        refreshes = task.node.step.getFunction().getStates(index).getTtlRefreshOnRead();
    }

    /** Forgets the call before, and makes room for so many keys. */
    abstract void reset(int keys);

    /** The last record of the call is processed. */
    void end() {}

    final void begin(Call call) {
        brought = new ColumnReader(index < call.getStatesCount() ? call.getStates(index) : Column.getDefaultInstance());
        reset(call.getKeys().getLengthsCount());
    }

    final void change(int key, Operation operation, byte[] mapKey, byte[] value) {
        Task.checkSize(Task.size(mapKey) + Task.size(value), Task.STATE_BYTES);
        changes.addKeyIndexes(key);
        if (this instanceof KeyedValue<?>) { // all are SET
            task.grew(values.add(value));
        } else {
            changes.addOperations(operation);
            task.grew(values.add(value) + mapKeys.add(mapKey));
        }
    }

    final void take(Answer.Builder answer) {
        if (changes.getKeyIndexesCount() > 0) {
            mapKeys.takeIfUsed(changes::setMapKeys);
            answer.addChanges(changes.setState(index).setValues(values.take()).build());
            changes.clear();
        }
    }
}
