package io.holdfast.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.holdfast.functions.*;
import java.io.*;
import java.io.PrintStream;

/** The sink of {@code print}. It writes a batch of lines at a time. */
public final class Printer extends RichSinkFunction<byte[]> implements Flushable {
    /** Formats a value as a line. */
    public static final MapFunction<Object, byte[]> FORMAT = value -> String.valueOf(value).getBytes(UTF_8);

    private final String name;
    private final boolean stdErr;
    private transient ByteArrayOutputStream lines;
    private transient byte[] prefix;

    public Printer(String name, boolean stdErr) {
        this.name = name;
        this.stdErr = stdErr;
    }

    @Override
    public void open(OpenContext openContext) {
        RuntimeContext context = getRuntimeContext();
        String subtask = context.getNumberOfParallelSubtasks() > 1 ? String.valueOf(context.getIndexOfThisSubtask() + 1) : "";
        String label = name.isEmpty() || subtask.isEmpty() ? name + subtask : name + ":" + subtask;
        prefix = (label.isEmpty() ? "" : label + "> ").getBytes(UTF_8);
        lines = new ByteArrayOutputStream();
    }

    @Override
    public void invoke(byte[] line) {
        lines.writeBytes(prefix);
        lines.writeBytes(line);
        lines.write('\n');
    }

    @Override
    public void flush() throws IOException {
        PrintStream out = stdErr ? System.err : System.out;
        lines.writeTo(out);
        lines.reset();
        if (out.checkError()) {
            throw new IOException("standard " + (stdErr ? "error" : "output") + " cannot be written");
        }
    }
}
