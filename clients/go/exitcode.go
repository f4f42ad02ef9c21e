package holdfast

import (
	"errors"
	"fmt"
	"io/fs"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ExitRefused is the exit code of a program whose job is refused for good, EX_CONFIG
// of sysexits.h. `holdfast run` does not start such a program again.
const ExitRefused = 78

// ExitCode is the exit code for what [StreamExecutionEnvironment.Execute] returned: 0
// for nil, ExitRefused where the cluster refused the job and would do so again or the
// program can never run, else 1.
func ExitCode(err error) int {
	var refused *submitError
	var program *programError
	var status *StatusError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &program) && !errors.Is(err, fs.ErrNotExist): // a file may come later
		return ExitRefused
	case errors.As(err, &refused) && refused.err.Metadata["outcome"] == "final":
		return ExitRefused
	case errors.As(err, &status) && forbidden(status.Reason):
		return ExitRefused
	}
	return 1
}

// forbidden tells whether a node refuses the caller, as every other would.
func forbidden(r holdfastv1.ErrorReason) bool {
	return r == holdfastv1.ErrorReason_ERROR_REASON_UNAUTHENTICATED || r == holdfastv1.ErrorReason_ERROR_REASON_PERMISSION_DENIED
}

// programError says that the program is not one that can run.
type programError struct{ error }

// Unwrap gives the problems to errors.Is and errors.As.
func (e *programError) Unwrap() error { return e.error }

// submitError is the refusal of a job, or of functions for one.
type submitError struct {
	call, job string
	err       *StatusError
}

// Error implements error.
func (e *submitError) Error() string { return fmt.Sprintf("%s %q: %v", e.call, e.job, e.err) }

// Unwrap gives the *StatusError to errors.As.
func (e *submitError) Unwrap() error { return e.err }
