package exit

import (
	"context"
	"errors"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// domain is the ErrorInfo domain of Holdfast's own reasons.
const domain = "holdfast"

// FromRPC turns the error of a call into one sentence and an exit code, based on the reason in the error's ErrorInfo. A status
// without ErrorInfo comes from gRPC itself, such as a refused connection or a timeout, and is mapped by its gRPC code.
func FromRPC(err error) error {
	if err == nil {
		return nil
	}
	var done *Error
	if errors.As(err, &done) || errors.Is(err, context.Canceled) {
		return err
	}
	st, ok := status.FromError(err)
	if !ok {
		return err
	}
	if st.Code() == codes.Canceled {
		return &Error{Code: Interrupted, Message: "interrupted", Cause: context.Canceled}
	}
	reason := Reason(err)
	if reason == "" && unreachable(st.Code()) {
		reason = "UNREACHABLE"
	}
	return &Error{
		Code:    codeOf(reason, st.Code()),
		Reason:  reason,
		Message: withHint(hintFor(reason, st), sentence(st.Message())),
		Cause:   err,
	}
}

// Unreached returns the error for a call that no node answered.
func Unreached(reason, message string) error {
	return &Error{Code: Unavailable, Reason: reason, Message: withHint(reason, message)}
}

// Reason returns the ErrorReason name in an RPC error, or "".
func Reason(err error) string {
	st, ok := status.FromError(err)
	if !ok {
		return ""
	}
	for _, d := range st.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && info.GetDomain() == domain {
			return info.GetReason()
		}
	}
	return ""
}

func unreachable(c codes.Code) bool {
	return c == codes.Unavailable || c == codes.DeadlineExceeded
}

// byReason maps reasons to exit codes, for the reasons whose exit code does not follow from the gRPC code.
var byReason = map[string]Code{
	"NO_LEADER":             Unavailable,
	"PROPOSAL_TIMEOUT":      Unavailable,
	"OVERLOADED":            Unavailable,
	"JOB_NOT_FOUND":         NotFound,
	"OPERATION_NOT_FOUND":   NotFound,
	"STATE_NOT_FOUND":       NotFound,
	"SOURCE_NOT_FOUND":      NotFound,
	"INVALID_REQUEST":       Usage,
	"INVALID_JOB_SPEC":      Refused,
	"JOB_STATE":             Refused,
	"JOB_TERMINATED":        Refused,
	"JOB_SPEC_DIFFERS":      Refused,
	"JOB_LOCKED":            Refused,
	"CHECKPOINT_PENDING":    Refused,
	"CHECKPOINTS_DISABLED":  Refused,
	"OFFSET_OUT_OF_RANGE":   Refused,
	"STATE_LOST":            Refused,
	"STATE_INCOMPATIBLE":    Refused,
	"NON_RESTORED_STATE":    Refused,
	"PATH_NOT_ALLOWED":      Refused,
	"RESTORE_FAILED":        Failure,
	"SAVEPOINT_FAILED":      Failure,
	"STORAGE_UNAVAILABLE":   Failure,
	"STATE_TOO_LARGE":       Refused,
	"QUOTA_EXCEEDED":        Refused,
	"SINK_MARKER_LOST":      Refused,
	"VERSION_NOT_SUPPORTED": Refused,
	"UNREACHABLE":           Unavailable,
	"INTERNAL":              Failure,

	"NOT_A_MEMBER":             Unavailable,
	"NODE_NOT_FOUND":           NotFound,
	"NODE_UNREACHABLE":         Unavailable,
	"NODE_NOT_ADDABLE":         Refused,
	"QUORUM_AT_RISK":           Refused,
	"MEMBERSHIP_CHANGE_FAILED": Failure,
}

func codeOf(reason string, c codes.Code) Code {
	if code, ok := byReason[reason]; ok {
		return code
	}
	switch c {
	case codes.NotFound:
		return NotFound
	case codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted:
		return Unavailable
	case codes.FailedPrecondition, codes.AlreadyExists, codes.Aborted, codes.PermissionDenied, codes.Unauthenticated:
		return Refused
	case codes.InvalidArgument, codes.OutOfRange:
		return Usage
	default:
		return Failure
	}
}

// hints add advice that the server cannot give, because the server does not know the command line.
var hints = map[string]string{
	"JOB_NOT_FOUND":        "`holdfast list` shows the jobs",
	"NO_LEADER":            "`holdfast cluster status` shows the nodes; a majority must run, and if it is lost for good, `holdfast cluster recover` continues on a survivor",
	"UNREACHABLE":          "is a node running? --address or HOLDFAST_ADDRESS names the nodes",
	"JOB_STATE":            "`holdfast describe JOB` shows the job",
	jobEnded:               "`holdfast restore JOB` brings it back, while its state is kept",
	"CHECKPOINT_NOT_FOUND": "`holdfast checkpoints JOB` lists those that are kept",
	"CHECKPOINT_PENDING":   "`holdfast checkpoints JOB` shows it. If a function hangs, end its process, and try again",
	"STATE_NOT_FOUND":      "`holdfast describe JOB` shows its states",
	"OFFSET_OUT_OF_RANGE":  "`holdfast resume JOB --accept-gap` continues without the missing records",
	"STATE_LOST":           "`holdfast resume JOB --accept-gap` starts the subtasks whose state is lost from empty state",
	"NON_RESTORED_STATE":   "give its operators and states their old names; `holdfast run --allow-non-restored-state` drops what is not needed any more",
	"PATH_NOT_ALLOWED":     "`holdfast cluster start --allowed-root PATH` allows one on a local cluster",
}

// jobEnded is the hint key for a JOB_STATE error about an ended job whose state is still kept.
const jobEnded = "JOB_STATE of a job that has ended"

// hintFor returns the key under which the hint for an error is stored. The key is the error's reason, or something more specific.
func hintFor(reason string, st *status.Status) string {
	for _, d := range st.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && reason == "JOB_STATE" {
			switch info.GetMetadata()["status"] {
			case "FINISHED", "CANCELED", "FAILED":
				return jobEnded
			}
		}
	}
	return reason
}

func withHint(reason, message string) string {
	hint, ok := hints[reason]
	if !ok || strings.Contains(message, "`holdfast") || strings.Contains(message, hint) {
		return message
	}
	return strings.TrimSuffix(message, ".") + "; " + hint
}

// `sentence` joins the lines of a message into a single line.
func sentence(s string) string {
	s = strings.Join(strings.Fields(s), " ")
	if s == "" {
		return "the server gave no message"
	}
	return s
}
