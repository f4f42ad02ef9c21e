package io.holdfast.kafka;

import com.google.protobuf.MessageLite;
import io.holdfast.functions.Function;
import io.holdfast.runtime.Modes;

/**
 * The settings of a source or a sink that is its own builder. The object that {@code build} returns shares these settings with
 * the builder. In Flink, later changes to the builder do not affect the built object, so {@code build} also takes a snapshot for
 * jobs with Flink's semantics.
 */
final class Settings<B extends MessageLite.Builder> {
    /** The settings at one moment. */
    record Snapshot(MessageLite proto, Function schema) {}

    private static final class Shared<B> {
        B proto;
        Function schema;
    }

    private final Shared<B> shared;
    /** The settings at the call of {@code build}. It is null in a builder, and after a setter was called on the built object. */
    private Snapshot built;

    Settings(B proto) {
        shared = new Shared<>();
        shared.proto = proto;
    }

    private Settings(Settings<B> builder) {
        shared = builder.shared;
        built = builder.built != null ? builder.built : builder.now();
    }

    Settings<B> build() {
        return new Settings<>(this);
    }

    B change() {
        built = null;
        return shared.proto;
    }

    void setSchema(Function schema) {
        built = null;
        shared.schema = schema;
    }

    Snapshot now() {
        return new Snapshot(shared.proto.build(), shared.schema);
    }

    /** Returns the settings that apply under the given modes. */
    Snapshot in(Modes modes, String kind) {
        return modes.choose(now(), built != null ? built : now(), "the builder of a " + kind + " was changed after build(), which changes "
                + "the " + kind + " that it has returned too. Use a new builder for each");
    }
}
