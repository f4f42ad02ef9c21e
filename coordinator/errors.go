package coordinator

import (
	"fmt"
	"strconv"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Failure builds the error record for a final refusal: sending the same request again gives the same answer. `kv` holds metadata as
// key-value pairs.
func Failure(reason holdfastv1.ErrorReason, message string, kv ...string) *holdfastv1.Error {
	e := &holdfastv1.Error{Reason: reason, Message: message, Outcome: holdfastv1.Outcome_OUTCOME_FINAL}
	if len(kv) > 0 {
		e.Metadata = make(map[string]string, len(kv)/2)
		for i := 0; i+1 < len(kv); i += 2 {
			e.Metadata[kv[i]] = kv[i+1]
		}
	}
	return e
}

func invalid(field, message string) *holdfastv1.Error {
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, message, "field", field)
}

// notApplied is like Failure, but for a request that may be sent again.
func notApplied(reason holdfastv1.ErrorReason, message string, kv ...string) *holdfastv1.Error {
	e := Failure(reason, message, kv...)
	e.Outcome = holdfastv1.Outcome_OUTCOME_NOT_APPLIED
	return e
}

// maxQuoted is the length at which Quote truncates text. It exceeds the length of any valid job, operator or state name.
const maxQuoted = 128

// Quote quotes a client's text for use in a message. A long text is shortened.
func Quote(s string) string {
	if len(s) <= maxQuoted {
		return strconv.Quote(s)
	}
	return strconv.Quote(strings.ToValidUTF8(s[:maxQuoted], "")) + "..."
}

// jobGone returns the error for frames of a subtask that the machine has forgotten.
func jobGone() *holdfastv1.Error {
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "the subtask's job has ended", "token", "0", "attempt", "0")
}

func fenced(st subtaskState) *holdfastv1.Error {
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "the fencing token is not the current one",
		"token", fmt.Sprint(st.FencingToken), "attempt", fmt.Sprint(st.Attempt))
}
