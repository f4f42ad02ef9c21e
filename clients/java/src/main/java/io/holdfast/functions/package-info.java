/** The functions that a program implements for its job, and the contexts that they receive. */
package io.holdfast.functions;
