package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.Column;
import java.util.Arrays;
import java.util.function.Consumer;

/** Collects the rows of a column. */
final class ColumnWriter {
    /** The length that stands for the value of the source's record (rule S20). */
    private static final int OF_SOURCE = -2;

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
        return add(row, 0);
    }

    /** Adds a row without its first bytes, and returns the size of the rest. */
    int add(byte[] row, int from) {
        int length = row == null ? -1 : row.length - from;
        column.addLengths(length);
        if (row == null) {
            return 0;
        }
        if (length > data.length - size) {
            data = Arrays.copyOf(data, 2 * (size + length));
        }
        System.arraycopy(row, from, data, size, length);
        size += length;
        onlyNulls = false;
        return length;
    }

    /** Adds a row that has the value of the source's record. */
    void addSourceValue() {
        column.addLengths(OF_SOURCE);
        onlyNulls = false;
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
