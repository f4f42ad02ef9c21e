package holdfast

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// ClaimMode says whose the files are from which a job begins.
type ClaimMode int

// The claim modes of WithRestore.
const (
	// NoClaim: the user's. The job never deletes them.
	NoClaim ClaimMode = iota
	// Claim: the job's. They go once newer checkpoints have taken their place.
	Claim
)

// OutputMode says what becomes of output of exactly-once sinks that a snapshot has and
// that is not published yet, and of the job that made it.
type OutputMode int

// The output modes of WithRestore.
const (
	// TakeOverEnded: as TakeOver if the cluster knows that the job that made the
	// snapshot is over. Else the new job is refused.
	TakeOverEnded OutputMode = iota
	// TakeOver: that job is over. What it had not published up to the snapshot is
	// published once, what came later is not, and its sinks are closed.
	TakeOver
	// Fork: that job goes on. Together both publish once what the snapshot has.
	Fork
)

// Restore is what a job begins from that is made, and not joined.
type Restore struct {
	// Path is the directory of a savepoint or of a retained checkpoint.
	Path string
	// AllowNonRestoredState lets the job begin although the snapshot has state that
	// the program does not have.
	AllowNonRestoredState bool
	ClaimMode             ClaimMode
	OutputMode            OutputMode
}

// WithRestore lets the job begin from a savepoint, instead of what
// execution.state-recovery.* says.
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
