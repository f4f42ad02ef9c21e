package io.holdfast.functions;

/** A function with state that belongs to its subtask and not to a key. A job with such a function needs checkpoints. */
public interface CheckpointedFunction {
    /** Called before {@code open}. Get the operator states here, and get the same ones every time. */
    void initializeState(FunctionInitializationContext context) throws Exception;

    /** Called at each checkpoint. Update the operator states here. */
    void snapshotState(FunctionSnapshotContext context) throws Exception;
}
