package io.holdfast.types;

/** How an encoding treats a value that plain JSON would not restore exactly. */
enum Form {
    /** Adds the missing information, in a form that only Java reads. */
    EXACT,
    /** Writes plain JSON and warns: for keys, whose bytes must never change, and for other programs. */
    PLAIN,
    /** Writes plain JSON without checking the value, and rejects a value whose full type cannot be derived from its class. */
    UNCHECKED
}
