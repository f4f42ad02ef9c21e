package io.holdfast.functions;

/**
 * Writes values to an external system. After a restart the function may get some values again. A function that buffers should
 * implement {@link java.io.Flushable}, and is then flushed after each batch.
 */
public interface SinkFunction<T> extends Function {
    /** Gives the time of the current value. */
    interface Context {
        /** Returns the timestamp in ms since 1970, or null if it is not known. */
        Long timestamp();
    }

    /** Writes a value. */
    default void invoke(T value) throws Exception {}

    /** Writes a value, for a function that needs the context. */
    default void invoke(T value, Context context) throws Exception {
        invoke(value);
    }
}
