package io.holdfast.runtime;

import io.holdfast.simple.v1.*;
import java.io.IOException;
import java.util.*;

/** A keyed state during a call: the values that came with the call, and the changes for the answer. */
abstract class KeyedState {
    final Task task;
    /** Set if a read restarts the TTL. */
    final boolean refreshes;
    ColumnReader brought;
    private final int index;
    /** The keys whose list or map was omitted from the call. */
    private final Set<Integer> leftOut = new HashSet<>();
    private final Changes.Builder changes = Changes.newBuilder();
    private final ColumnWriter values = new ColumnWriter();
    private final ColumnWriter mapKeys = new ColumnWriter();

    KeyedState(Task task, int index) {
        this.task = task;
        this.index = index;
        refreshes = task.node.step.getFunction().getStates(index).getTtlRefreshOnRead();
    }

    /** Forgets the previous call, and makes room for this number of keys. */
    abstract void reset(int keys);

    /** Called after the last record of the call is processed. */
    void end() throws IOException {}

    final void begin(Call call) {
        brought = new ColumnReader(index < call.getStatesCount() ? call.getStates(index) : Column.getDefaultInstance());
        leftOut.clear();
        call.getLeftOutList().stream().filter(read -> read.getState() == index).forEach(read -> leftOut.add(read.getKeyIndex()));
        reset(call.getKeys().getLengthsCount());
    }

    final boolean isLeftOut(int key) {
        return leftOut.contains(key);
    }

    final Read.Builder readOf(int key) {
        return Read.newBuilder().setState(index).setKeyIndex(key);
    }

    /** Returns the parts of a key's list or map as they were when the call began. */
    final List<byte[]> parts(int key) throws IOException {
        return isLeftOut(key) ? parts(task.read(readOf(key)))
                : Objects.requireNonNullElseGet(brought.get(key, Port.BYTES_LIST), ArrayList::new);
    }

    static List<byte[]> parts(Found whole) throws IOException {
        return Port.BYTES_LIST.decode(whole.getValue().toByteArray());
    }

    /** Adds a change that the current record has made. */
    final void change(int key, Operation operation, byte[] mapKey, byte[] value) {
        change(task.batch.index, key, operation, mapKey, value);
    }

    final void change(int record, int key, Operation operation, byte[] mapKey, byte[] value) {
        Task.checkSize(Task.size(mapKey) + Task.size(value), Task.STATE_BYTES);
        int prefix = task.open.getPrefixes() ? task.batch.takePrefix(record, value) : 0;
        if (prefix > 0 || changes.getPrefixLengthsCount() > 0) {
            while (changes.getPrefixLengthsCount() < changes.getKeyIndexesCount()) {
                changes.addPrefixLengths(0).addPrefixRecords(0);
            }
            changes.addPrefixLengths(prefix).addPrefixRecords(record);
        }
        changes.addKeyIndexes(key);
        if (this instanceof KeyedValue<?>) { // all are SET
            task.grew(values.add(value, prefix));
        } else {
            changes.addOperations(operation);
            task.grew(values.add(value, prefix) + mapKeys.add(mapKey));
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
