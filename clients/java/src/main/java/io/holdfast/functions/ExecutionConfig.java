package io.holdfast.functions;

import java.io.Serializable;
import java.util.Map;

/** The result of {@code env.getConfig()}. It holds the setting for object reuse, and parameters that all functions can read. */
public final class ExecutionConfig {
    /** Named text parameters, for {@link RuntimeContext#getGlobalJobParameters}. */
    public static class GlobalJobParameters implements Serializable {
        public Map<String, String> toMap() {
            return Map.of();
        }
    }

    private final java.util.function.Consumer<Boolean> setObjectReuse;
    private final java.util.function.BooleanSupplier objectReuse;
    private volatile GlobalJobParameters parameters = new GlobalJobParameters();

    /**
     * Creates the configuration. Only the environment calls this constructor. The environment itself stores the setting for
     * object reuse.
     */
    public ExecutionConfig(java.util.function.Consumer<Boolean> setObjectReuse, java.util.function.BooleanSupplier objectReuse) {
        this.setObjectReuse = setObjectReuse;
        this.objectReuse = objectReuse;
    }

    /**
     * Passes values from one function of a chain to the next without a copy ({@code pipeline.object-reuse}). A function must then
     * neither change nor keep a value that it has emitted.
     */
    public ExecutionConfig enableObjectReuse() {
        setObjectReuse.accept(true);
        return this;
    }

    /** Gives each function a copy of a mutable value. This is the default. */
    public ExecutionConfig disableObjectReuse() {
        setObjectReuse.accept(false);
        return this;
    }

    public boolean isObjectReuseEnabled() {
        return objectReuse.getAsBoolean();
    }

    public void setGlobalJobParameters(GlobalJobParameters globalJobParameters) {
        parameters = java.util.Objects.requireNonNull(globalJobParameters, "the global job parameters are null");
    }

    public GlobalJobParameters getGlobalJobParameters() {
        return parameters;
    }

    /** Has no effect: sources move the watermark as they read, and not at an interval. */
    public ExecutionConfig setAutoWatermarkInterval(long interval) {
        return this;
    }
}
