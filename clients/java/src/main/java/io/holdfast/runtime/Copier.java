package io.holdfast.runtime;

/**
 * Copies values of one type, with the same result as encoding and decoding, but much faster. A copier handles only small values
 * whose encoding cannot fail, so the encoding of a copy can be deferred or skipped.
 */
public interface Copier {
    /** The remaining size budget of a copy. A copier that cannot copy a value reports that through this object. */
    final class Room {
        /**
         * The size budget of one copy. Larger values are encoded instead of copied. A value of this size stays within all size
         * limits when it is encoded, even at six bytes per character.
         */
        private static final int BYTES = 256 << 10;
        private static final int DEPTH = 32;
        private static final int OBJECT_BYTES = 16;

        private int left;
        private int depth;

        /** Returns a copy of a value that is not null, or null if the value must be encoded instead. */
        public Object copy(Copier copier, Object value) {
            left = BYTES;
            depth = 0;
            Object copy = copier.copy(value, this);
            return left < 0 ? null : copy;
        }

        /** Returns the approximate size of the last copy, in bytes. */
        int used() {
            return BYTES - left;
        }

        /** Deducts bytes from the budget, and reports whether there were enough. */
        public boolean take(long bytes) {
            left = bytes > left ? -1 : left - (int) bytes;
            return left >= 0;
        }

        /** Gives up the copy, and returns null. */
        public Object refuse() {
            left = -1;
            return null;
        }

        /** Copies a part of a value. */
        public Object part(Copier copier, Object value) {
            if (!take(OBJECT_BYTES) || value == null) {
                return null;
            } else if (depth == DEPTH) {
                return refuse();
            }
            depth++;
            Object copy = copier.copy(value, this);
            depth--;
            return copy;
        }
    }

    /** Copies a value that is not null. The result is invalid if {@code room} is exhausted afterwards. */
    Object copy(Object value, Room room);
}
