package io.holdfast.runtime;

import io.holdfast.simple.v1.Column;
import io.holdfast.types.TypeInformation;
import java.io.IOException;

/** The rows of a column. One that is absent has null in every row. */
final class ColumnReader {
    private final Column column;
    /** Null until a row is read: few functions look at their keys, for example. */
    private byte[] data;
    private int[] starts;

    ColumnReader(Column column) {
        this.column = column;
    }

    <T> T get(int row, TypeInformation<T> type) throws IOException {
        int length = length(row);
        if (length >= 0 && data == null) {
            data = column.getData().toByteArray();
            starts = new int[column.getLengthsCount()];
            for (int i = 1; i < starts.length; i++) {
                starts[i] = starts[i - 1] + Math.max(column.getLengths(i - 1), 0);
            }
        }
        return length < 0 ? null : type.decode(data, starts[row], length);
    }

    /** The bytes of a row; -1 for null. */
    int length(int row) {
        return row < column.getLengthsCount() ? column.getLengths(row) : -1;
    }
}
