package io.holdfast.types;

/** What an encoding does with a value that plain JSON would not give back as it was. */
enum Form {
    /** Adds what is missing, in a form that only Java reads. */
    EXACT,
    /** Writes plain JSON and warns: for keys, whose bytes must never change, and for other programs. */
    PLAIN,
    /** Writes plain JSON without a look at the value, and refuses a value whose class does not tell its whole type. */
    UNCHECKED
}
