package io.holdfast;

import io.holdfast.simple.v1.Plan;

/** Sets the {@code execution.checkpointing.*} keys, which docs/reference/configuration.md describes. Times are in ms. */
public final class CheckpointConfig {
    private final Plan.Builder plan;

    CheckpointConfig(Plan.Builder plan) {
        this.plan = plan;
    }

    public void setCheckpointInterval(long interval) {
        set("interval", interval + " ms");
    }

    /** Turns checkpoints off, unless a connector or an operator needs them. A restart then loses the records that arrive meanwhile. */
    public void disableCheckpointing() {
        setCheckpointInterval(0);
    }

    public void setCheckpointingMode(CheckpointingMode mode) {
        set("mode", mode);
    }

    public void setCheckpointingConsistencyMode(CheckpointingMode mode) {
        set("mode", mode);
    }

    public void setCheckpointTimeout(long timeout) {
        set("timeout", timeout + " ms");
    }

    public void setMinPauseBetweenCheckpoints(long pause) {
        set("min-pause", pause + " ms");
    }

    public void setTolerableCheckpointFailureNumber(int failures) {
        set("tolerable-failed-checkpoints", failures);
    }

    public void setMaxConcurrentCheckpoints(int checkpoints) {
        set("max-concurrent-checkpoints", checkpoints);
    }

    public void setCheckpointStorage(String directory) {
        set("dir", directory);
    }

    public void setExternalizedCheckpointRetention(ExternalizedCheckpointRetention retention) {
        set("externalized-checkpoint-retention", retention);
    }

    private void set(String key, Object value) {
        plan.putSettings("execution.checkpointing." + key, value.toString());
    }
}
