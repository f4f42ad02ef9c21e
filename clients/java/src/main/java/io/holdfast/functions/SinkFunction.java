package io.holdfast.functions;

/**
 * Writes values somewhere; after a restart it may get some again. One that buffers implements {@link java.io.Flushable}, and
 * is flushed after each batch.
 */
public interface SinkFunction<T> extends Function {
    /** Gives the time of the current value. */
    interface Context {
        /** In ms since 1970; null if it is not known. */
        Long timestamp();
    }

    /** Writes a value. */
    default void invoke(T value) throws Exception {}

    /** Writes a value, for a function that needs the context. */
    default void invoke(T value, Context context) throws Exception {
        invoke(value);
    }
}
