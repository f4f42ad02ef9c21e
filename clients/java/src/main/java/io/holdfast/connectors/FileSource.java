package io.holdfast.connectors;

import io.holdfast.functions.Source;
import io.holdfast.kafka.RowDeserializationSchema;
import io.holdfast.runtime.Durations;
import io.holdfast.types.TypeHint;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Reads a file, all files below a directory, or the files that match a pattern, each row once. The nodes do the reading, so
 * the files must be below {@code connector.allowed-roots}. A path without a scheme is relative to the program's working
 * directory. Methods change the source and return it; docs/guides/files.md has the rules.
 */
public final class FileSource<T> implements Source<T, Object, Object> {
    private final ConnectorSource<T> source;

    private FileSource(String path, Format format, RowDeserializationSchema<T> rows) {
        source = new ConnectorSource<>("filesystem", url(path), format.properties(), rows);
    }

    /** Returns a bounded source of records or POJOs. */
    public static <T> FileSource<T> of(String path, Format format, Class<T> type) {
        return new FileSource<>(path, format, new RowDeserializationSchema<>(type));
    }

    /** Returns a bounded source of a generic type, such as {@code Map<String, Object>}. */
    public static <T> FileSource<T> of(String path, Format format, TypeHint<T> type) {
        return new FileSource<>(path, format, new RowDeserializationSchema<>(type));
    }

    /** Adds another file, directory or pattern. */
    public FileSource<T> addPath(String path) {
        source.addPath(url(path));
        return this;
    }

    /** Makes the source look for new files at this interval, and never end. */
    public FileSource<T> monitorContinuously(Duration interval) {
        return setProperty("source.monitor-interval", Durations.positive("the monitor interval", interval) + " ms");
    }

    /**
     * Names the column with the timestamp of each record: an instant, or ms since 1970. Several columns, such as {@code "date,time"}
     * or {@code "year,month,day,hour"}, give a local time in the format's time zone.
     */
    public FileSource<T> setEventTime(String column) {
        return setProperty("event-time", column);
    }

    /** Sets any property listed in docs/reference/connector-properties.md. */
    public FileSource<T> setProperty(String name, String value) {
        source.setProperty(name, value);
        return this;
    }

    /** Returns the schema that turns the rows into values. */
    public RowDeserializationSchema<T> getDeserializer() {
        return source.getDeserializer();
    }

    /** Returns the source's description for a plan. */
    public io.holdfast.simple.v1.ConnectorSource toProto() {
        return source.toProto();
    }

    /** Returns the absolute URL of a path. Nothing in the URL is escaped (rule S23). */
    static String url(String path) {
        if (path.isEmpty()) {
            throw new IllegalArgumentException("the path of a file source or sink is empty");
        }
        return path.contains("://") ? path
                : "file://" + Path.of(path).toAbsolutePath().normalize().toString().replace(File.separatorChar, '/');
    }
}
