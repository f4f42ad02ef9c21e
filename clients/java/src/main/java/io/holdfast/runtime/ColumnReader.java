package io.holdfast.runtime;

import com.google.protobuf.ByteOutput;
import com.google.protobuf.UnsafeByteOperations;
import io.holdfast.simple.v1.Column;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.nio.ByteBuffer;

/** The rows of a column. One that is absent has null in every row. */
final class ColumnReader {
    /** Finds the array in which a column's data lies, which protobuf shows only to an output. That saves a copy of each call. */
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
    /** Null until a row is read: few functions look at their keys, for example. */
    private byte[] data;
    private int[] starts;

    ColumnReader(Column column) {
        this.column = column;
    }

    <T> T get(int row, TypeInformation<T> type) throws IOException {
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
        return length < 0 ? null : type.decode(data, starts[row], length);
    }

    /** The bytes of a row; -1 for null. */
    int length(int row) {
        return row < column.getLengthsCount() ? column.getLengths(row) : -1;
    }
}
