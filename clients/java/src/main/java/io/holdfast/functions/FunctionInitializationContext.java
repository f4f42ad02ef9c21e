package io.holdfast.functions;

import io.holdfast.state.OperatorStateStore;

/** Gives a {@link CheckpointedFunction} its states when an attempt starts. */
public interface FunctionInitializationContext {
    /** Whether the attempt begins from a checkpoint or a savepoint. */
    boolean isRestored();

    /** The states of the subtask. */
    OperatorStateStore getOperatorStateStore();

    /** The states of keys. */
    RuntimeContext getKeyedStateStore();
}
