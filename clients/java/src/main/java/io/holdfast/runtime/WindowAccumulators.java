package io.holdfast.runtime;

import io.holdfast.simple.v1.*;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;

/** Answers the calls for a window that keeps one accumulator (rule S21). */
public final class WindowAccumulators {
    /** Adds a value to an accumulator, which is null before the first value. */
    public interface Adder<T, A> extends java.io.Serializable {
        A add(A accumulator, T value) throws Exception;
    }

    /** The function with which a window adds its values, and the type of its accumulators. */
    public record Spec(Adder<?, ?> adder, TypeInformation<?> type) {}

    /** Stands for an accumulator to which a value could not be added. */
    private static final Object FAILED = new Object();

    private final Task task;
    private final Adder<Object, Object> adder;
    private final TypeInformation<Object> type;
    private final TypeInformation<Object> valueType;
    private final TypeInformation<Object> values;
    private final Copier.Room room = new Copier.Room();
    private final ColumnWriter rows = new ColumnWriter();
    private final Changes.Builder changes = Changes.newBuilder();
    private final Output.Builder output = Output.newBuilder();

    @SuppressWarnings("unchecked")
    WindowAccumulators(Task task, Spec spec) throws Exception {
        this.task = task;
        adder = (Adder<Object, Object>) Copies.of(spec.adder());
        type = (TypeInformation<Object>) spec.type().asExact();
        valueType = (TypeInformation<Object>) task.node.arguments.get(0).type();
        values = task.references.reading(valueType, true);
    }

    void process(Call call) throws IOException {
        if (call.hasKeys()) {
            add(call);
            return;
        }
        for (int row = 0; row < call.getRecords().getCount(); row++) {
            task.batch.moveTo(row);
            byte[] bytes = task.batch.values.get(row, Types.BYTES);
            bytes = References.isReference(bytes, valueType) ? valueType.encode(values.decode(bytes)) : bytes;
            output.addCauses(row);
            task.grew(rows.add(bytes));
        }
    }

    private void add(Call call) {
        ColumnReader stored = new ColumnReader(call.getStates(0));
        Object[] accumulators = new Object[call.getKeys().getLengthsCount()];
        for (int row = 0; row < call.getRecords().getCount() && !task.abandoned; row++) {
            task.batch.moveTo(row);
            Object value = null;
            for (int i = task.batch.key, end = i + call.getKeySpans(row); i < end; i++) {
                try {
                    if (accumulators[i] != FAILED) {
                        value = value != null ? value : task.batch.values.get(row, values);
                        Object given = i + 1 < end ? copyOf(value) : null;
                        if (given == null) { // the next window, if there is one, reads the value again
                            given = value;
                            value = null;
                        }
                        Object sum = adder.add(accumulators[i] != null ? accumulators[i] : stored.get(i, type), given);
                        accumulators[i] = sum != null ? sum : FAILED;
                    }
                } catch (Exception e) { // the node stores the values instead, and the exception recurs with the window's result
                    accumulators[i] = FAILED;
                }
            }
        }
        for (int i = 0; i < accumulators.length; i++) {
            if (accumulators[i] != null) {
                changes.addKeyIndexes(i);
                task.grew(rows.add(encoded(accumulators[i])));
            }
        }
    }

    private Object copyOf(Object value) {
        return value == null || valueType.copier() == null ? null : room.copy(valueType.copier(), value);
    }

    /** Encodes an accumulator. Returns null if it is large, or might not be restored exactly. */
    private byte[] encoded(Object accumulator) {
        try {
            if (accumulator == FAILED || type.copier() != null && room.copy(type.copier(), accumulator) == null) {
                return null;
            }
            byte[] bytes = type.encode(accumulator);
            return bytes.length > Task.ROW_BYTES ? null : bytes;
        } catch (IOException | RuntimeException e) {
            return null;
        }
    }

    /** Moves the collected accumulators into an answer. */
    void take(Answer.Builder answer) {
        if (changes.getKeyIndexesCount() > 0) {
            answer.addChanges(changes.setValues(rows.take()).build());
        } else if (output.getCausesCount() > 0) {
            answer.addOutputs(output.setRecords(Records.newBuilder().setCount(output.getCausesCount()).setValues(rows.take())).build());
        }
        changes.clear();
        output.clear();
    }
}
