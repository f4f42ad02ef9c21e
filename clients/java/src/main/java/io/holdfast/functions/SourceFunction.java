package io.holdfast.functions;

/**
 * A Flink 1 style source, which runs in a thread of its own. After a restart it starts from scratch, unless it is a {@link
 * CheckpointedFunction}. The operator state of such a function serves as the cursor of a {@link
 * io.holdfast.connectors.CursorSource}: a snapshot is taken with each batch of values, and may be up to 2 KiB in size.
 */
public interface SourceFunction<T> extends Function {
    /** Takes the values of a source. Its methods block while the job is busy. */
    interface SourceContext<T> {
        /** Emits a value with the timestamp 0. */
        default void collect(T element) {
            collectWithTimestamp(element, 0);
        }

        /** Emits a value with a timestamp in ms since 1970. */
        void collectWithTimestamp(T element, long timestamp);

        /**
         * Returns the lock to hold while emitting values and updating the state that records the source's position. The values
         * reach the job only after the lock is released, so do not sleep or wait for input while holding the lock.
         */
        Object getCheckpointLock();

        /** Has no effect: a source that emits nothing becomes idle as its watermark strategy says. */
        default void markAsTemporarilyIdle() {}
    }

    /** Emits values until the source ends or {@link #cancel} is called. */
    void run(SourceContext<T> context) throws Exception;

    /** Makes {@link #run} return. Another thread calls this method, and then interrupts the source's thread. */
    void cancel();
}
