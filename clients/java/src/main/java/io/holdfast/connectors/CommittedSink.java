package io.holdfast.connectors;

/**
 * A sink of your own that gets output once the checkpoint that covers the output has completed. The sink is not copied, and is
 * called by only one thread.
 */
@FunctionalInterface
public interface CommittedSink<T> {
    /**
     * Writes a batch. The batch is redelivered until this method returns, and may be redelivered after a crash. The thread is
     * interrupted after 10 minutes, or when the program loses its node.
     */
    void write(Committed<T> batch) throws Exception;
}
