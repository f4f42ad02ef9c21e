package io.holdfast.runtime;

import com.google.protobuf.ByteOutput;
import com.google.protobuf.UnsafeByteOperations;
import io.holdfast.simple.v1.Column;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Reads the rows of a column. An absent column has null in every row. */
final class ColumnReader {
    /**
     * Finds the array that holds a column's data, which protobuf reveals only to a ByteOutput. This avoids a copy of the data in
     * each call.
     */
    private static final class InPlace extends ByteOutput {
        byte[] array;
        int offset;
        int length;

        @Override
        public void writeLazy(byte[] piece, int from, int bytes) {
            array = piece;
            offset = from;
            length = bytes;
        }

        @Override
        public void writeLazy(ByteBuffer piece) {}

        @Override
        public void write(byte piece) {}

        @Override
        public void write(byte[] piece, int from, int bytes) {}

        @Override
        public void write(ByteBuffer piece) {}
    }

    private final Column column;
    /**
     * The column's data, or null until a row is read. It is loaded lazily because some columns, such as the keys, are rarely
     * read.
     */
    private byte[] data;
    private int[] starts;

    ColumnReader(Column column) {
        this.column = column;
    }

    <T> T get(int row, TypeInformation<T> type) throws IOException {
        int length = locate(row);
        return length < 0 ? null : type.decode(data, starts[row], length);
    }

    <T> T read(int row, TypeInformation.Decoder<T> decoder) throws IOException {
        int length = locate(row);
        return length < 0 ? null : decoder.decode(data, starts[row], length);
    }

    /** Returns the number of bytes with which both the row and the given value begin. */
    int commonPrefix(int row, byte[] value) throws IOException {
        int length = locate(row);
        int differs = length < 0 ? 0 : Arrays.mismatch(data, starts[row], starts[row] + length, value, 0, value.length);
        return differs < 0 ? length : differs;
    }

    /** Finds the bytes of a row, and returns their length or -1. */
    private int locate(int row) throws IOException {
        int length = length(row);
        if (length >= 0 && data == null) {
            InPlace place = new InPlace();
            UnsafeByteOperations.unsafeWriteTo(column.getData(), place);
            boolean inOnePiece = place.length == column.getData().size() && place.array != null;
            data = inOnePiece ? place.array : column.getData().toByteArray();
            starts = new int[column.getLengthsCount()];
            starts[0] = inOnePiece ? place.offset : 0;
            for (int i = 1; i < starts.length; i++) {
                starts[i] = starts[i - 1] + Math.max(column.getLengths(i - 1), 0);
            }
        }
        return length;
    }

    /** Returns the length of a row in bytes, or -1 for null. */
    int length(int row) {
        return row < column.getLengthsCount() ? column.getLengths(row) : -1;
    }
}
