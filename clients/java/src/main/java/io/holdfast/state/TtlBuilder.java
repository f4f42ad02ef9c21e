package io.holdfast.state;

import io.holdfast.runtime.Durations;
import io.holdfast.simple.v1.State;
import java.time.Duration;

/**
 * Gives {@link StateTtlConfig} its member {@code Builder}. Programs write {@code StateTtlConfig.Builder}, and never this name.
 * The class is declared here because {@code newBuilder} returns a StateTtlConfig, which must therefore be a Builder, and no class
 * can extend a class that it declares itself.
 */
public interface TtlBuilder {
    /**
     * Builds a {@link StateTtlConfig}, and modifies itself in place, as Flink's builder does. The methods here take an {@code Enum},
     * so that the subclass StateTtlConfig overloads them with its own return type.
     */
    class Builder {
        State declaration;

        /**
         * Creates a builder with the defaults: writing a value restarts its time to live, and an expired value is never returned.
         */
        public Builder(Duration ttl) {
            this(State.newBuilder().setTtlMs(Durations.positive("a time to live", ttl)).build());
        }

        Builder(State declaration) {
            this.declaration = declaration;
        }

        public Builder setUpdateType(Enum<StateTtlConfig.UpdateType> type) {
            declaration = declaration.toBuilder().setTtlRefreshOnRead(type == StateTtlConfig.UpdateType.OnReadAndWrite).build();
            return this;
        }

        public Builder setStateVisibility(Enum<StateTtlConfig.StateVisibility> visibility) {
            boolean isReturned = visibility != StateTtlConfig.StateVisibility.NeverReturnExpired;
            declaration = declaration.toBuilder().setTtlReturnExpired(isReturned).build();
            return this;
        }

        public Builder updateTtlOnCreateAndWrite() {
            return setUpdateType(StateTtlConfig.UpdateType.OnCreateAndWrite);
        }

        public Builder updateTtlOnReadAndWrite() {
            return setUpdateType(StateTtlConfig.UpdateType.OnReadAndWrite);
        }

        public Builder neverReturnExpired() {
            return setStateVisibility(StateTtlConfig.StateVisibility.NeverReturnExpired);
        }

        public Builder returnExpiredIfNotCleanedUp() {
            return setStateVisibility(StateTtlConfig.StateVisibility.ReturnExpiredIfNotCleanedUp);
        }

        /** Has no effect, because the nodes always remove expired values. */
        public Builder cleanupFullSnapshot() {
            return this;
        }

        /** Has no effect, because the nodes always remove expired values. */
        public Builder cleanupIncrementally(int cleanupSize, boolean runCleanupForEveryRecord) {
            return this;
        }

        /** Has no effect, because the nodes always remove expired values. */
        public Builder cleanupInRocksdbCompactFilter(long queryTimeAfterNumEntries) {
            return this;
        }

        /** Returns the settings so far. Later calls of this builder do not change the returned settings. */
        public StateTtlConfig build() {
            return new StateTtlConfig(declaration);
        }
    }
}
