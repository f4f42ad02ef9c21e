package io.holdfast.connectors;

/** A sink of your own that gets output after its checkpoint has completed. It is not copied, and one thread calls it. */
@FunctionalInterface
public interface CommittedSink<T> {
    /**
     * Writes a batch. The batch is redelivered until this method returns, and may be redelivered after a crash. The thread is
     * interrupted after 10 minutes, or when the program loses its node.
     */
    void write(Committed<T> batch) throws Exception;
}
