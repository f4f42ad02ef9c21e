package io.holdfast.runtime;

import io.holdfast.types.TypeInformation;

/**
 * A value that was read from a source's record, together with what the record's bytes say. While a value still has that content,
 * those bytes can stand for its encoding, and the node already has them (rule S20).
 */
public interface Original {
    /** Returns the decoded value, which functions may have changed since. */
    Object value();

    /** Returns the size of the record's bytes. */
    int size();

    /** Reports whether the type would decode the record's bytes to a value that equals this one in every part. */
    boolean encodes(Object value, TypeInformation<?> type);
}
