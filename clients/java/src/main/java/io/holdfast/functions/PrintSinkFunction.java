package io.holdfast.functions;

import io.holdfast.runtime.Printer;
import java.io.Flushable;
import java.io.IOException;

/** A {@link PrintSink} for {@code addSink}. */
public class PrintSinkFunction<T> extends RichSinkFunction<T> implements Flushable {
    private final Printer printer;

    public PrintSinkFunction() {
        this("", false);
    }

    public PrintSinkFunction(boolean stdErr) {
        this("", stdErr);
    }

    /** Creates a sink that writes the name before each line. */
    public PrintSinkFunction(String name, boolean stdErr) {
        printer = new Printer(name, stdErr);
    }

    @Override
    public void open(OpenContext openContext) {
        printer.setRuntimeContext(getRuntimeContext());
        printer.open(openContext);
    }

    @Override
    public void invoke(T value) throws Exception {
        printer.invoke(Printer.FORMAT.map(value));
    }

    @Override
    public void flush() throws IOException {
        printer.flush();
    }
}
