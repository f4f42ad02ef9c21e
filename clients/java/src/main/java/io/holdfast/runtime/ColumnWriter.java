package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.Column;
import java.util.Arrays;
import java.util.function.Consumer;

/** Collects the rows of a column. */
final class ColumnWriter {
    private final Column.Builder column = Column.newBuilder();
    private byte[] data = new byte[256];
    private int size;
    private boolean onlyNulls = true;

    static Column of(byte[] row) {
        ColumnWriter writer = new ColumnWriter();
        writer.add(row);
        return writer.take();
    }

    /** Adds a row, and returns its size in bytes. */
    int add(byte[] row) {
        column.addLengths(row == null ? -1 : row.length);
        if (row == null) {
            return 0;
        }
        if (row.length > data.length - size) {
            data = Arrays.copyOf(data, 2 * (size + row.length));
        }
        System.arraycopy(row, 0, data, size, row.length);
        size += row.length;
        onlyNulls = false;
        return row.length;
    }

    /** Returns the collected rows as a column, and resets the writer. */
    Column take() {
        Column rows = column.setData(ByteString.copyFrom(data, 0, size)).build();
        column.clear();
        size = 0;
        onlyNulls = true;
        return rows;
    }

    /** Like {@link #take}, for a column that is omitted if it has only nulls. */
    void takeIfUsed(Consumer<Column> to) {
        boolean used = !onlyNulls;
        Column rows = take();
        if (used) {
            to.accept(rows);
        }
    }
}
