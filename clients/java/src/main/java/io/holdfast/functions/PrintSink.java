package io.holdfast.functions;

/** Writes each value as a line, as {@code print} does. Each line starts with {@code name}. */
public record PrintSink<T>(String name, boolean stdErr) implements Sink<T> {
    public PrintSink() {
        this("", false);
    }

    public PrintSink(String name) {
        this(name, false);
    }

    public PrintSink(boolean stdErr) {
        this("", stdErr);
    }
}
