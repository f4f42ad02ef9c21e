package io.holdfast.state;

import io.holdfast.simple.v1.State;
import java.time.Duration;

/** Says how long the values of a state live, by the clock of the nodes. It is its own builder, which the setters modify. */
public final class StateTtlConfig extends TtlBuilder.Builder implements TtlBuilder {
    /** Says which accesses restart the time to live of a value. */
    public enum UpdateType { OnCreateAndWrite, OnReadAndWrite }

    /** Whether a value that has expired is seen until it is removed. */
    public enum StateVisibility { NeverReturnExpired, ReturnExpiredIfNotCleanedUp }

    private StateTtlConfig(Duration ttl) {
        super(ttl);
    }

    StateTtlConfig(State declaration) {
        super(declaration);
    }

    /** Returns a builder with the defaults: writing a value restarts its time to live, and an expired value is never returned. */
    public static StateTtlConfig newBuilder(Duration ttl) {
        return new StateTtlConfig(ttl);
    }

    public StateTtlConfig setUpdateType(UpdateType type) {
        super.setUpdateType(type);
        return this;
    }

    public StateTtlConfig setStateVisibility(StateVisibility visibility) {
        super.setStateVisibility(visibility);
        return this;
    }

    @Override
    public StateTtlConfig build() {
        return super.build();
    }
}
