package holdfast

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/version"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Version is the version of this client.
const Version = version.Version

// JobError tells that the job ended otherwise than by finishing.
type JobError struct {
	Status holdfastv1.JobStatus
	// Reason is why; it may be nil.
	Reason *holdfastv1.Error
}

// Error implements error.
func (e *JobError) Error() string { return (*job.EndedError)(e).Error() }

// StatusError tells that a node refuses the job or this client, and that trying
// again is of no use.
type StatusError struct {
	Reason   holdfastv1.ErrorReason
	Message  string
	Metadata map[string]string
}

// Error implements error.
func (e *StatusError) Error() string { return (*slot.FatalError)(e).Error() }

// Execute submits the job, or joins it where it runs already, and processes
// what this process is assigned. It returns nil when the job has FINISHED.
//
// HOLDFAST_JOB_NAME, if set, takes the place of name. SIGINT, SIGTERM and the
// end of ctx let the record in hand be finished; the job itself goes on, and
// waits for another process.
//
// # Errors
//
// *JobError where the job ended otherwise, *StatusError where a node refuses it,
// ctx.Err() where the program was told to stop, any other where the program is
// not one that can run.
func (e *StreamExecutionEnvironment) Execute(ctx context.Context, name string) error {
	return publicError(e.job.Execute(ctx, name))
}

// publicError replaces the engine's error types with those of this package.
func publicError(err error) error {
	switch e := err.(type) { //nolint:errorlint // the engine returns these errors unwrapped
	case *job.EndedError:
		return (*JobError)(e)
	case *slot.FatalError:
		return (*StatusError)(e)
	case *job.SubmitError:
		e.Err = publicError(e.Err)
	}
	return err
}

// ExitRefused is the exit code of a program whose job is refused for good, EX_CONFIG
// of sysexits.h. `holdfast run` does not start such a program again.
const ExitRefused = 78

// ExitCode is the exit code for what [StreamExecutionEnvironment.Execute] returned: 0
// for nil, ExitRefused where the cluster refused the job and would do so again or the
// program can never run, else 1.
func ExitCode(err error) int {
	if refused, ok := errors.AsType[*StatusError](err); ok && job.Forbidden(refused.Reason) {
		return ExitRefused
	}
	return job.ExitCode(err)
}
