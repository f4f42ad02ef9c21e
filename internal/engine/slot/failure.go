package slot

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxErrorText is the length in bytes at which the texts in a failure report are truncated. It keeps the report far below the
// message size limit.
const maxErrorText = 8 << 10

// Errors that end an attempt without being failures.
var (
	// errOver means that the attempt was taken away, and must stop at once.
	errOver = errors.New("the attempt has ended")
	// errFinished means that the bounded source has ended, and everything is acknowledged.
	errFinished = errors.New("the attempt is finished")
	// errDrain ends an attempt because its process is shutting down.
	errDrain = errors.New("the program is stopping")
)

// A `failure` is an error with the details that the host needs.
type failure struct {
	class    holdfastv1.FailureClass
	reason   holdfastv1.ErrorReason
	metadata map[string]string
	err      error
}

func (f *failure) Error() string { return f.err.Error() }
func (f *failure) Unwrap() error { return f.err }

// userFailure converts an error that user code has returned or encountered into a failure.
func userFailure(err error) *failure {
	var f *failure
	if errors.As(err, &f) {
		return f
	}
	if e, ok := errors.AsType[*budget.Excess](err); ok { // the node that runs the slot is out of memory, which suspends the job
		return &failure{class: holdfastv1.FailureClass_FAILURE_CLASS_USER, reason: holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, metadata: e.Metadata(), err: e}
	}
	var metadata map[string]string
	var of *RecordError
	if errors.As(err, &of) {
		metadata = of.Metadata()
	}
	reason := holdfastv1.ErrorReason_ERROR_REASON_USER_CODE
	switch {
	case errors.Is(err, ErrTooLarge):
		reason = holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE
	case errors.As(err, new(*source.UnreadableError)): // another attempt would read the same input, so the job is suspended
		reason = holdfastv1.ErrorReason_ERROR_REASON_TOO_MANY_FAILED_RECORDS
		err = fmt.Errorf("%w. Correct the input or the format, or set execution.record-errors.action to skip or dead-letter; then start the program again, or run `holdfast resume`", err)
	case errors.Is(err, ErrKeySpread): // rule 4.9
		return &failure{
			class: holdfastv1.FailureClass_FAILURE_CLASS_EXTERNAL, reason: holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE,
			metadata: map[string]string{"partitioning": "keys_spread"}, err: err,
		}
	}
	return &failure{class: holdfastv1.FailureClass_FAILURE_CLASS_USER, reason: reason, metadata: metadata, err: err}
}

func internalFailure(err error) *failure {
	return &failure{
		class:  holdfastv1.FailureClass_FAILURE_CLASS_INTERNAL,
		reason: holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, err: err,
	}
}

// sourceFailure turns an error of a source into a failure of the attempt.
func sourceFailure(err error) *failure {
	f := &failure{
		class:  holdfastv1.FailureClass_FAILURE_CLASS_EXTERNAL,
		reason: holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, err: err,
	}
	var gap *source.OffsetOutOfRangeError
	switch {
	case errors.As(err, new(*budget.Excess)):
		return userFailure(err)
	case errors.As(err, &gap):
		f.reason = holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE
		f.metadata = map[string]string{
			"topic":        gap.Topic,
			"partition":    strconv.FormatUint(uint64(gap.Partition), 10),
			"offset":       strconv.FormatInt(gap.Offset, 10),
			"first_offset": strconv.FormatInt(gap.First, 10),
		}
		if gap.Gap != "" {
			f.metadata["gap"] = string(gap.Gap)
		}
	case errors.Is(err, source.ErrStateTooLarge):
		f.reason, f.metadata = holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, map[string]string{"source_state": "full"}
	case errors.As(err, new(*source.UnreadableError)):
		f.reason = holdfastv1.ErrorReason_ERROR_REASON_TOO_MANY_FAILED_RECORDS
	case errors.Is(err, source.ErrSourceNotFound):
		f.reason = holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND
	}
	if errors.Is(err, source.ErrNeedsRepair) {
		f.metadata = map[string]string{"source_state": "needs_repair"}
	}
	return f
}

// loggedReason returns the name of the reason for a log. Files have no offsets, so their gaps are logged as the job records them.
func (f *failure) loggedReason() string {
	if strings.HasPrefix(f.metadata["gap"], "file_") {
		return ReasonName(holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL)
	}
	return ReasonName(f.reason)
}

// panicFailure turns a recovered panic of user code into a failure of the attempt.
func panicFailure(value any, stack []byte) *failure {
	f := userFailure(Panic{Value: value})
	f.metadata = map[string]string{"stack": string(stack)}
	return f
}

func (f *failure) message(token uint64) *holdfastv1.Failed {
	return &holdfastv1.Failed{
		FencingToken: token,
		FailureClass: f.class,
		Error:        newError(f.reason, f.err.Error(), withStack(f.metadata, f.err)),
	}
}

// stackOf returns the stack of a panic, or of an exception in a program of the simple mode. Other errors have none.
func stackOf(err error) string {
	var thrown interface{ StackTrace() string }
	if errors.As(err, &thrown) {
		return thrown.StackTrace()
	}
	return ""
}

// withStack adds the stack of err, if there is one, to the given metadata and returns the result.
func withStack(metadata map[string]string, err error) map[string]string {
	all := map[string]string{}
	if stack := stackOf(err); stack != "" {
		all["stack"] = stack
	}
	maps.Copy(all, metadata)
	return all
}

// newError returns an error message that can always be encoded. Text from user code may be of any length, and may be invalid UTF-8.
func newError(reason holdfastv1.ErrorReason, message string, metadata map[string]string) *holdfastv1.Error {
	e := &holdfastv1.Error{Reason: reason, Message: clip(message)}
	for k, v := range metadata {
		if e.Metadata == nil {
			e.Metadata = map[string]string{}
		}
		e.Metadata[k] = clip(v)
	}
	return e
}

func clip(text string) string { return bounded(text, maxErrorText) }

// sourceError returns the error that answers DiscoverSplits if discovery has failed.
func sourceError(err error) *holdfastv1.Error {
	f := sourceFailure(err)
	return newError(f.reason, f.Error(), withStack(f.metadata, err))
}
