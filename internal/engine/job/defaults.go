package job

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/config"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `defaults` holds the settings for jobs from the configuration file and the environment. The program's own settings override these
// defaults, and the server's defaults fill the gaps.
type defaults struct {
	job config.Job
	set func(key string) bool
	// `notes` holds messages to log as soon as a logger exists.
	notes []string
}

// readDefaults reads the settings for jobs from the file that HOLDFAST_CONFIG names, and from environment variables. See
// docs/reference/configuration.md.
func (e *Environment) readDefaults(r *config.Result) {
	for _, p := range r.Problems {
		e.Problem(fmt.Errorf("configuration: %w", p))
	}
	e.defaults = defaults{job: r.Config.Job, set: r.IsSet, notes: r.Notes}
	if t := e.defaults.job.Time; t.Strict || t.FlinkSemantics {
		e.StrictTime = true
	}
	if e.defaults.set("pipeline.max-idle-lag") {
		e.MaxIdleLag = e.defaults.job.Time.MaxIdleLag
	}
	if e.defaults.set("pipeline.exactly-once") {
		e.ExactlyOnce, e.AtLeastOnce = e.defaults.job.ExactlyOnce, !e.defaults.job.ExactlyOnce
	}
	e.LeavesCheckpoints = e.defaults.job.Time.FlinkSemantics || e.defaults.set("execution.checkpointing.interval")
	e.ErrorSettings = e.defaults.job.RecordErrors
	e.readCheckpointing()
	e.Restore = e.defaults.restoreFrom()
	e.CopyBytes, e.FlushDelay = int(e.defaults.job.WorkingCopy), e.defaults.job.FlushMaxDelay
}

// readCheckpointing reads the keys execution.checkpointing.*.
func (e *Environment) readCheckpointing() {
	d := e.defaults
	if d.set("execution.checkpointing.interval") {
		e.Checkpoint.IntervalMs = milliseconds(d.job.Checkpointing.Interval)
	}
	if d.set("execution.checkpointing.mode") {
		e.Checkpoint.Mode = holdfastv1.CheckpointMode(holdfastv1.CheckpointMode_value["CHECKPOINT_MODE_"+d.job.Checkpointing.Mode])
	}
	if d.set("execution.checkpointing.timeout") {
		e.Checkpoint.TimeoutMs = milliseconds(d.job.Checkpointing.Timeout)
	}
	if d.set("execution.checkpointing.num-retained") {
		e.Checkpoint.NumRetained = d.job.Checkpointing.NumRetained
	}
	if d.set("execution.checkpointing.min-pause") {
		e.Checkpoint.MinPauseMs = milliseconds(d.job.Checkpointing.MinPause)
	}
	if d.set("execution.checkpointing.tolerable-failed-checkpoints") {
		e.Checkpoint.TolerableFailedCheckpoints = d.job.Checkpointing.Tolerable
	}
	e.readCheckpointStorage()
}

func (e *Environment) readCheckpointStorage() {
	d, c := e.defaults, e.defaults.job.Checkpointing
	e.Checkpoint.Directory, e.Checkpoint.SavepointDirectory = c.Dir, c.SavepointDir
	if d.set("execution.checkpointing.incremental") {
		e.Checkpoint.Incremental, e.IncrementalSet = c.Incremental, true
	}
	if d.set("execution.checkpointing.storage") {
		e.Checkpoint.Storage = holdfastv1.CheckpointStorage(holdfastv1.CheckpointStorage_value["CHECKPOINT_STORAGE_"+strings.ToUpper(c.Storage)])
	}
	if d.set("execution.checkpointing.externalized-checkpoint-retention") {
		e.Checkpoint.Retention = holdfastv1.CheckpointRetention(holdfastv1.CheckpointRetention_value["CHECKPOINT_RETENTION_"+c.Retention])
	}
	if d.set("execution.checkpointing.data-inline-threshold") {
		e.Checkpoint.InlineThreshold = uint64(c.InlineThreshold)
	}
}

func milliseconds(d time.Duration) uint64 { return uint64(d.Milliseconds()) }

// stateBackend returns the backend that the program has set, or else the configured backend. If neither names one, the cluster
// chooses. The size limit defaults to the configured limit.
func (e *Environment) stateBackend() *holdfastv1.StateBackend {
	b := &holdfastv1.StateBackend{Name: e.defaults.job.StateBackend}
	if e.Backend != nil {
		b = e.Backend()
	}
	if (b.Name == "" || b.Name == "memory") && b.MemoryMaxSize == 0 && e.defaults.set("state.memory.max-size") {
		b.MemoryMaxSize = uint64(e.defaults.job.MemoryMaxSize)
	}
	return b
}

// restoreFrom returns the configured restore, or nil. Without a path, the restore applies to the state of the last job with the
// same name.
func (d defaults) restoreFrom() *holdfastv1.RestoreFrom {
	r := d.job.Recovery
	if r.Path == "" && !r.IgnoreUnclaimed {
		return nil
	}
	return &holdfastv1.RestoreFrom{
		Path: r.Path, AllowNonRestoredState: r.IgnoreUnclaimed,
		ClaimMode:  holdfastv1.ClaimMode(holdfastv1.ClaimMode_value["CLAIM_MODE_"+r.ClaimMode]),
		OutputMode: holdfastv1.OutputMode(holdfastv1.OutputMode_value["OUTPUT_MODE_"+r.OutputMode]),
	}
}
