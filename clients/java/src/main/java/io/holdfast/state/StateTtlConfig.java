package io.holdfast.state;

import io.holdfast.simple.v1.State;
import java.time.Duration;
import java.util.function.UnaryOperator;

/**
 * Says how long the values of a state live, by the clock of the nodes. The setters return copies. However, as in Flink, the
 * setters modify the builder in place if the variable has the type {@code StateTtlConfig.Builder}, or if the job uses Flink's
 * semantics.
 */
public final class StateTtlConfig extends TtlBuilder.Builder implements TtlBuilder {
    /** Says which accesses restart the time to live of a value. */
    public enum UpdateType { OnCreateAndWrite, OnReadAndWrite }

    /** Whether a value that has expired is seen until it is removed. */
    public enum StateVisibility { NeverReturnExpired, ReturnExpiredIfNotCleanedUp }

    private StateTtlConfig(Duration ttl) {
        super(ttl);
    }

    StateTtlConfig(State declaration, State.Builder asInFlink) {
        super(declaration, asInFlink);
    }

    /** Returns a builder with the defaults: writing a value restarts its time to live, and an expired value is never returned. */
    public static StateTtlConfig newBuilder(Duration ttl) {
        return new StateTtlConfig(ttl);
    }

    public StateTtlConfig setUpdateType(UpdateType type) {
        return with(state -> state.setTtlRefreshOnRead(type == UpdateType.OnReadAndWrite));
    }

    public StateTtlConfig setStateVisibility(StateVisibility visibility) {
        return with(state -> state.setTtlReturnExpired(visibility != StateVisibility.NeverReturnExpired));
    }

    @Override
    public StateTtlConfig build() {
        return super.build();
    }

    private StateTtlConfig with(UnaryOperator<State.Builder> change) {
        synchronized (asInFlink) {
            return new StateTtlConfig(change.apply(declaration.toBuilder()).build(), change.apply(asInFlink));
        }
    }
}
