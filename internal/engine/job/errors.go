package job

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// EndedError reports that the job ended without finishing.
type EndedError struct {
	Status holdfastv1.JobStatus
	// Reason may be nil.
	Reason *holdfastv1.Error
}

// Error implements error.
func (e *EndedError) Error() string {
	if e.Reason == nil {
		return "the job ended: " + e.statusName()
	}
	return fmt.Sprintf("the job ended: %s: %s: %s", e.statusName(), slot.ReasonName(e.Reason.GetReason()), e.Reason.GetMessage())
}

func (e *EndedError) statusName() string { return strings.TrimPrefix(e.Status.String(), "JOB_STATUS_") }

// ExitRefused is the exit code of a program whose job can never run (EX_CONFIG in sysexits.h).
const ExitRefused = 78

// ExitCode returns the exit code for the result of Execute: 0 for nil, ExitRefused if the program is invalid or the cluster would
// refuse the job again, and 1 otherwise.
func ExitCode(err error) int {
	var refused *SubmitError
	var program *programError
	var status *slot.FatalError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &program) && !errors.Is(err, fs.ErrNotExist): // a file may come later
		return ExitRefused
	case errors.As(err, &refused) && refused.final, errors.As(err, new(*obstacleError)):
		return ExitRefused
	case errors.As(err, &status) && Forbidden(status.Reason):
		return ExitRefused
	}
	return 1
}

// Forbidden reports whether a reason means that the caller is not authenticated or lacks a permission.
func Forbidden(r holdfastv1.ErrorReason) bool {
	return r == holdfastv1.ErrorReason_ERROR_REASON_UNAUTHENTICATED || r == holdfastv1.ErrorReason_ERROR_REASON_PERMISSION_DENIED
}

// programError reports that the program is invalid and cannot run.
type programError struct{ error }

// Unwrap returns the underlying problems, for errors.Is and errors.As.
func (e *programError) Unwrap() error { return e.error }

// SubmitError reports that the cluster refused a job, or the functions attached to a job.
type SubmitError struct {
	call, job string
	// Err is the *slot.FatalError of the refusal. The API replaces this error with a public error type.
	Err error
	// `final` is set if the cluster would refuse the same submission again.
	final bool
}

// Error implements error.
func (e *SubmitError) Error() string { return fmt.Sprintf("%s %q: %v", e.call, e.job, e.Err) }

// Unwrap returns the refusal, for errors.As.
func (e *SubmitError) Unwrap() error { return e.Err }

func refusedError(call, job string, f *slot.FatalError) error {
	return &SubmitError{call: call, job: job, Err: f, final: f.Metadata["outcome"] == "final"}
}
