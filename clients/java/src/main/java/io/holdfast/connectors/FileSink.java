package io.holdfast.connectors;

import io.holdfast.runtime.Durations;
import java.time.Duration;

/**
 * Writes files to a directory below the nodes' {@code connector.allowed-roots}. Rows are buffered until there are enough to fill
 * a file, until the rollover interval has passed, or until the job ends. Methods change the sink and return it; docs/guides/files.md has
 * the rules.
 */
public final class FileSink<T> implements RowSink<T> {
    private final ConnectorSink<T> sink;

    private FileSink(String directory, Format format) {
        sink = ConnectorSink.of("filesystem", FileSource.url(directory), format.properties());
    }

    /** Returns a sink. A directory without a scheme is relative to the program's working directory. */
    public static <T> FileSink<T> of(String directory, Format format) {
        return new FileSink<>(directory, format);
    }

    /** Makes subdirectories for columns or functions of time, such as {@code "country", "hour(at)"}. */
    public FileSink<T> partitionBy(String... columns) {
        return setProperty("partition-by", String.join(",", columns));
    }

    /** Sets the maximum time that rows wait after their checkpoint. The default is 5 minutes. */
    public FileSink<T> withRolloverInterval(Duration interval) {
        return setProperty("sink.rolling-policy.rollover-interval", Durations.atLeast(0, "the rollover interval", interval) + " ms");
    }

    /**
     * Sets the approximate number of pending bytes at which files are written without waiting for the rollover interval. The
     * default is 128 MiB.
     */
    public FileSink<T> withMaxPartSize(long bytes) {
        return setProperty("sink.rolling-policy.file-size", String.valueOf(bytes));
    }

    /** Sets any property listed in docs/reference/connector-properties.md. */
    public FileSink<T> setProperty(String name, String value) {
        sink.setProperty(name, value);
        return this;
    }

    @Override
    public io.holdfast.simple.v1.ConnectorSink toProto() {
        return sink.toProto();
    }
}
