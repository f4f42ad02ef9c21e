package holdfast

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// ClaimMode says who owns the files of the snapshot from which a job starts.
type ClaimMode int

// The claim modes of WithRestore.
const (
	// NoClaim leaves the files to the user. The job never deletes them.
	NoClaim ClaimMode = iota
	// Claim gives the files to the job, which deletes the files once newer checkpoints have replaced them.
	Claim
)

// OutputMode says how a restored job treats the job that took the snapshot, and the snapshot's exactly-once output that has not
// been published yet.
type OutputMode int

// The output modes of WithRestore.
const (
	// TakeOverEnded acts like TakeOver if the cluster knows that the job that took the snapshot has ended. Otherwise the new job is
	// refused.
	TakeOverEnded OutputMode = iota
	// TakeOver declares that the old job has ended, and closes its sinks. The old job's unpublished output from before the snapshot
	// is published once, and that job's later output is dropped.
	TakeOver
	// Fork lets the old job continue. The snapshot's unpublished output is still published only once, by one of the two jobs.
	Fork
)

// Restore names the snapshot from which a new job starts. It has no effect when the program joins a running job.
type Restore struct {
	// Path is the directory of a savepoint or of a retained checkpoint.
	Path string
	// AllowNonRestoredState lets the job start even if the snapshot has state that the program does not declare.
	AllowNonRestoredState bool
	ClaimMode             ClaimMode
	OutputMode            OutputMode
}

// WithRestore starts the job from a savepoint or a retained checkpoint. It overrides execution.state-recovery.*.
func WithRestore(r Restore) Option {
	return func(e *StreamExecutionEnvironment) {
		mode := holdfastv1.ClaimMode_CLAIM_MODE_NO_CLAIM
		if r.ClaimMode == Claim {
			mode = holdfastv1.ClaimMode_CLAIM_MODE_CLAIM
		}
		e.job.Restore = &holdfastv1.RestoreFrom{
			Path: r.Path, AllowNonRestoredState: r.AllowNonRestoredState, ClaimMode: mode, OutputMode: holdfastv1.OutputMode(r.OutputMode),
		}
	}
}
