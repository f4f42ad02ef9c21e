package io.holdfast.runtime;

import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Stores values that a later step of the same attempt will read. The values stay in the program, and the node gets only
 * references to them (rule S20). All tasks of an attempt share one instance, and one thread.
 */
final class References {
    /** A reference is this byte, which never starts JSON or a tag, followed by a three-byte index. */
    private static final byte MARK = -1;
    static final int BYTES = 4;
    /**
     * The maximum total size of the values that are stored for one round. Further values are encoded and sent, so that the node's
     * memory limits apply to those values.
     */
    private static final int ROUND_BYTES = 32 << 20;
    private static final int VALUE_OVERHEAD = 32;

    /** The original that was kept with the value that was read last. It is null after a value that has passed a window. */
    Original lastOriginal;
    private final List<Object> values = new ArrayList<>();
    /** For each value, the source's record from which it derives, or null. */
    private final List<Original> originals = new ArrayList<>();
    private final Copier.Room room = new Copier.Room();
    private long round;
    private int bytes;

    /** Drops the values of earlier rounds. A sink's call belongs to no round. */
    void enter(long roundOfCall) {
        if (roundOfCall != round && roundOfCall != 0) {
            round = roundOfCall;
            values.clear();
            originals.clear();
            bytes = 0;
        }
    }

    /** Keeps a copy of the value, and returns a reference to the copy. Returns null if the value must be encoded instead. */
    byte[] keep(Object value, Copier copier, Original original) {
        Object copy = value == null || bytes > ROUND_BYTES ? null : room.copy(copier, value);
        if (copy == null) {
            return null;
        }
        int index = values.size();
        values.add(copy);
        originals.add(original);
        bytes += room.used() + VALUE_OVERHEAD;
        return new byte[] {MARK, (byte) index, (byte) (index >> 8), (byte) (index >> 16)};
    }

    /**
     * Returns a type that also reads references. A window may send one reference several times, so with {@code again} each read
     * returns a new copy. Otherwise the reader gets the value that was kept.
     */
    @SuppressWarnings("unchecked")
    <T> TypeInformation<T> reading(TypeInformation<T> type, boolean again) {
        Copier copier = type.copier();
        return copier == null ? type : TypeInformation.of(type::encode, (data, at, length) -> {
            if (length != BYTES || data[at] != MARK) {
                return type.decode(data, at, length);
            }
            int index = data[at + 1] & 0xff | (data[at + 2] & 0xff) << 8 | (data[at + 3] & 0xff) << 16;
            Object value = index >= values.size() ? null : again ? values.get(index) : values.set(index, null);
            if (value == null) {
                throw new IOException("the node has sent a reference to a value that the program no longer has");
            }
            lastOriginal = again ? null : originals.get(index);
            Object own = again ? room.copy(copier, value) : value;
            return own != null ? (T) own : type.decode(type.encode((T) value));
        });
    }

    /** Reports whether the bytes, which encode a value of the given type, are a reference. */
    static boolean isReference(byte[] bytes, TypeInformation<?> type) {
        return type.copier() != null && bytes != null && bytes.length == BYTES && bytes[0] == MARK;
    }
}
