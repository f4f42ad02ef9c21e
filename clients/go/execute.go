package holdfast

import (
	"context"
	"errors"
	"log"
	"os"

	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/garbage"
	"github.com/holdfast-io/holdfast/internal/printable"
	"github.com/holdfast-io/holdfast/internal/version"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Version is the version of this client.
const Version = version.Version

// JobError reports that the job ended without finishing, for example because it failed or was cancelled.
type JobError struct {
	Status holdfastv1.JobStatus
	// Reason says why the job ended. It may be nil.
	Reason *holdfastv1.Error
}

// Error implements error.
func (e *JobError) Error() string {
	return printable.Escape((*job.EndedError)(e).Error(), printable.Layout)
}

// StatusError reports that a node refused the job or this client, and that retrying will not help.
type StatusError struct {
	Reason   holdfastv1.ErrorReason
	Message  string
	Metadata map[string]string
}

// Error implements error.
func (e *StatusError) Error() string { return (*slot.FatalError)(e).Error() }

// Execute submits the job, or joins it if it is already running, and runs the subtasks that the cluster assigns to this process.
// Execute returns nil when the job has FINISHED.
//
// HOLDFAST_JOB_NAME, if set, overrides `name`. On SIGINT, SIGTERM or the end of ctx, Execute finishes processing the current record
// and returns. The job stays in the cluster and waits for another process.
//
// While a process with at least 2 GiB of memory is busy, it collects its garbage less often, which takes up to a thirty-second of that
// memory. To prevent that, set GOGC.
//
// # Errors
//
// Execute returns a [*JobError] if the job ended without finishing, a [*StatusError] if a node refused the job, and ctx.Err() if
// the program was told to stop. Any other error means that the program cannot run as it is written or configured.
func (e *StreamExecutionEnvironment) Execute(ctx context.Context, name string) error {
	garbage.PaceProgram()
	return publicError(e.job.Execute(ctx, name))
}

// Main calls [StreamExecutionEnvironment.Execute], and returns when the job has FINISHED. Otherwise it logs the error and exits the
// process with the error's [ExitCode], without running deferred functions.
func (e *StreamExecutionEnvironment) Main(name string) {
	if err := e.Execute(context.Background(), name); err != nil {
		log.Print(err)
		os.Exit(ExitCode(err))
	}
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

// ExitRefused is the exit code of a program whose job is invalid or permanently refused (EX_CONFIG in sysexits.h). `holdfast run`
// does not restart such a program.
const ExitRefused = 78

// ExitCode returns the exit code for the result of [StreamExecutionEnvironment.Execute]: 0 for nil, [ExitRefused] if the program
// is invalid or the cluster would refuse the job again, and 1 otherwise.
func ExitCode(err error) int {
	if refused, ok := errors.AsType[*StatusError](err); ok && job.Forbidden(refused.Reason) {
		return ExitRefused
	}
	return job.ExitCode(err)
}
