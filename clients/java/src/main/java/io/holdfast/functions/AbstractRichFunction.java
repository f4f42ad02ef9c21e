package io.holdfast.functions;

import java.util.Objects;

/**
 * A function with a life cycle and a {@link RuntimeContext}. A job declares its states before it runs, so {@code execute} opens
 * and closes one extra copy of each function on a keyed stream.
 */
public abstract class AbstractRichFunction implements Function {
    private transient RuntimeContext context;

    /** Called before {@code open}. */
    public void setRuntimeContext(RuntimeContext runtimeContext) {
        context = runtimeContext;
    }

    /** Returns the context that says where the function runs, and provides the function's states. */
    public RuntimeContext getRuntimeContext() {
        return Objects.requireNonNull(context, "a function has no RuntimeContext before open");
    }

    /** Called before the first value of each attempt. This is the place to get states. */
    public void open(OpenContext openContext) throws Exception {
        open(new Configuration());
    }

    /** The Flink 1 form of {@code open(OpenContext)}. {@code parameters} is empty. */
    public void open(Configuration parameters) throws Exception {}

    /** Called when the attempt ends, also after a failure. */
    public void close() throws Exception {}
}
