package io.holdfast.runtime;

import io.holdfast.kafka.DeserializationSchema;
import io.holdfast.kafka.SerializationSchema;

/** The context that a job passes to the {@code open} method of a schema. */
public record SchemaContext(Modes modes) implements DeserializationSchema.InitializationContext, SerializationSchema.InitializationContext {
    /**
     * Reports whether a schema must behave like Flink's. That is so in a job with Flink's semantics, and when a program opens the
     * schema itself, as tests written for Flink do.
     */
    public static boolean asksForFlink(Object context) {
        return !(context instanceof SchemaContext ofJob) || ofJob.modes.flink();
    }
}
