package io.holdfast.functions;

import io.holdfast.state.OperatorStateStore;

/** Gives a {@link CheckpointedFunction} its states when an attempt starts. */
public interface FunctionInitializationContext {
    /** Reports whether the attempt begins from a checkpoint or a savepoint. */
    boolean isRestored();

    /** Returns the store for the states of the subtask. */
    OperatorStateStore getOperatorStateStore();

    /** Returns the store for keyed states. */
    RuntimeContext getKeyedStateStore();
}
