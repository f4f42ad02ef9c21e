package holdfast

import (
	"errors"
	"fmt"
	"strings"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ExternalizedCheckpointRetention says what becomes of the completed checkpoints of
// a job that ends early.
type ExternalizedCheckpointRetention int

// The retentions of SetExternalizedCheckpointRetention. Those that keep checkpoints
// need a directory for them.
const (
	// NoExternalizedCheckpoints deletes them; the default.
	NoExternalizedCheckpoints ExternalizedCheckpointRetention = iota
	// DeleteOnCancellation keeps them if the job fails.
	DeleteOnCancellation
	// RetainOnCancellation keeps them if it fails or is cancelled.
	RetainOnCancellation
)

// JobManagerCheckpointStorage keeps checkpoints in the log, which is for small
// state: see SetCheckpointStorage.
const JobManagerCheckpointStorage = "jobmanager"

// SetCheckpointStorage says where checkpoints go, as file://, s3:// or hdfs:// with a
// path that every node can reach and allows (storage.allowed-roots), or
// JobManagerCheckpointStorage. Without it they are kept in the log too.
func (e *StreamExecutionEnvironment) SetCheckpointStorage(url string) {
	if strings.EqualFold(url, JobManagerCheckpointStorage) {
		e.job.Checkpoint.Storage, e.job.Checkpoint.Directory = holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_JOBMANAGER, ""
		return
	}
	if url == "" {
		e.job.Problem(errors.New("SetCheckpointStorage needs a directory, as file:///path, s3://bucket/path or hdfs://host:port/path, or JobManagerCheckpointStorage"))
		return
	}
	e.job.Checkpoint.Storage, e.job.Checkpoint.Directory = holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM, url
}

// SetDefaultSavepointDirectory says where savepoints go that name no directory.
func (e *StreamExecutionEnvironment) SetDefaultSavepointDirectory(url string) {
	e.job.Checkpoint.SavepointDirectory = url
}

// SetExternalizedCheckpointRetention says what becomes of the completed checkpoints
// of the job if it is cancelled or fails.
func (e *StreamExecutionEnvironment) SetExternalizedCheckpointRetention(r ExternalizedCheckpointRetention) {
	switch r {
	case NoExternalizedCheckpoints:
		e.job.Checkpoint.Retention = holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_NO_EXTERNALIZED_CHECKPOINTS
	case DeleteOnCancellation:
		e.job.Checkpoint.Retention = holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_DELETE_ON_CANCELLATION
	case RetainOnCancellation:
		e.job.Checkpoint.Retention = holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_RETAIN_ON_CANCELLATION
	default:
		e.job.Problem(fmt.Errorf("the retention of checkpoints is NoExternalizedCheckpoints, DeleteOnCancellation or RetainOnCancellation, not %d", r))
	}
}

// EnableIncrementalCheckpoints writes what changed since the checkpoint before, where
// the state backend can tell. That is the default with a checkpoint directory.
func (e *StreamExecutionEnvironment) EnableIncrementalCheckpoints(on bool) {
	e.job.Checkpoint.Incremental, e.job.IncrementalSet = on, true
}

// SetDataInlineThreshold sets up to which size the state of a subtask is kept in the
// log with its checkpoint, and not in a file; 20 KiB by default.
func (e *StreamExecutionEnvironment) SetDataInlineThreshold(bytes int) {
	if bytes < 1 {
		e.job.Problem(fmt.Errorf("the inline threshold must be at least 1 byte, and is %d", bytes))
		return
	}
	e.job.Checkpoint.InlineThreshold = uint64(bytes)
}

// CheckpointingMode is what a checkpoint guarantees.
type CheckpointingMode int

// The modes of EnableCheckpointing.
const (
	// ExactlyOnce: after a failure state is as if each record had been seen
	// exactly once.
	ExactlyOnce CheckpointingMode = iota
	// AtLeastOnce: as if each record had been seen once or more.
	AtLeastOnce
)

func (m CheckpointingMode) proto() holdfastv1.CheckpointMode {
	if m == AtLeastOnce {
		return holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE
	}
	return holdfastv1.CheckpointMode_CHECKPOINT_MODE_EXACTLY_ONCE
}

// EnableCheckpointing begins a checkpoint every interval. Without a mode it is
// the one of execution.checkpointing.mode, ExactlyOnce by default.
func (e *StreamExecutionEnvironment) EnableCheckpointing(interval time.Duration, mode ...CheckpointingMode) {
	if interval < time.Millisecond {
		e.job.Problem(fmt.Errorf("the checkpoint interval must be at least 1 ms, and is %s", interval))
		return
	}
	e.job.Checkpoint.IntervalMs = uint64(interval.Milliseconds())
	if len(mode) > 0 {
		e.job.Checkpoint.Mode = mode[0].proto()
	}
}

// SetCheckpointTimeout aborts a checkpoint that takes longer; 10 minutes by
// default.
func (e *StreamExecutionEnvironment) SetCheckpointTimeout(d time.Duration) {
	if d < time.Millisecond {
		e.job.Problem(fmt.Errorf("the checkpoint timeout must be at least 1 ms, and is %s", d))
		return
	}
	e.job.Checkpoint.TimeoutMs = uint64(d.Milliseconds())
}

// SetMinPauseBetweenCheckpoints sets the least time from the end of a checkpoint
// to the beginning of the next; none by default.
func (e *StreamExecutionEnvironment) SetMinPauseBetweenCheckpoints(d time.Duration) {
	if d < 0 {
		e.job.Problem(fmt.Errorf("the pause between checkpoints must not be negative, and is %s", d))
		return
	}
	e.job.Checkpoint.MinPauseMs = uint64(d.Milliseconds())
}

// SetMaxConcurrentCheckpoints is here because Flink has it: 1 is the only number
// that this version does, and Execute says so of another.
func (e *StreamExecutionEnvironment) SetMaxConcurrentCheckpoints(n int) {
	if n != 1 {
		e.job.Problem(fmt.Errorf("the number of concurrent checkpoints must be 1, and is %d: "+
			"a subtask seals its working copy for one checkpoint at a time, so a second one could only wait for the first", n))
	}
}

// SetTolerableCheckpointFailureNumber sets how many checkpoints may fail one
// after the other before the job restarts from the newest completed one; 0 by
// default.
func (e *StreamExecutionEnvironment) SetTolerableCheckpointFailureNumber(n uint32) {
	e.job.Checkpoint.TolerableFailedCheckpoints = n
}

// SetNumRetainedCheckpoints sets how many completed checkpoints are kept; 1 by
// default.
func (e *StreamExecutionEnvironment) SetNumRetainedCheckpoints(n uint32) {
	e.job.Checkpoint.NumRetained = n
}
