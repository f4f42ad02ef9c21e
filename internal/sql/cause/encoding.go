package cause

import (
	"encoding/json"
	"regexp"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Releases up to 0.5.0 stored and sent only sentences. This file is the only one that reads them, and its texts must never change.

// marks has the words with which those releases began the sentences of a kind. Release 0.6.0 began encoded causes with them too.
var marks = map[Kind]string{
	Outdated:     "the plan no longer fits the database: ",
	FailingQuery: "the query fails on the current input: ",
	LostRows:     "the table does not have the rows that Holdfast last wrote",
}

// separator precedes the fields of an encoded cause. JSON escapes this character, so its last occurrence counts.
const separator = "\x1f"

// Encode returns the form of a cause in records, in state and in the database: its detail, and then its other fields as
// JSON. It returns "" if there is no cause.
func (c Cause) Encode() string {
	if !c.IsSet() {
		return ""
	}
	fields, _ := json.Marshal(c) // they are strings
	return Storable(c.Detail) + separator + string(fields)
}

// Decode reads the result of [Cause.Encode], or a sentence. A sentence without a mark gets the kind `plain`.
func Decode(text string, plain Kind) Cause {
	var c Cause
	if i := strings.LastIndex(text, separator); i >= 0 && json.Unmarshal([]byte(text[i+1:]), &c) == nil && c.IsSet() {
		c.Detail = strings.TrimPrefix(text[:i], marks[c.Kind])
		return c
	}
	for kind, mark := range marks {
		if detail, found := strings.CutPrefix(text, mark); found {
			return Cause{Kind: kind, Detail: detail}
		}
	}
	return Of(plain, text)
}

// OfHold returns why an operator keeps its output back. The hold may be nil.
func OfHold(h *holdfastv1.HeldOutput) Cause {
	if h.GetWhy() != nil {
		return FromProto(h.Why)
	}
	return Decode(h.GetReason(), Waiting)
}

// OfFlow returns the cause of the kind [Unanswered] that a subtask reports, if there is one.
func OfFlow(f *holdfastv1.SubtaskFlow) Cause {
	for _, m := range f.GetCauses() {
		if c := FromProto(m); c.Kind == Unanswered {
			return c
		}
	}
	return Cause{}
}

// Blame returns the text that begins the message of an error of one build.
func Blame(build string) string { return "in the build " + build + ": " }

var blamed = regexp.MustCompile(`(?s)in the build ([0-9a-f]+): (.*)`)

// Metadata returns what [OfSuspension] needs in the metadata of an error. `build` is empty unless one build is to blame.
func (c Cause) Metadata(build string) map[string]string {
	return map[string]string{"cause": c.Encode(), "build": build}
}

// OfSuspension returns the cause of a job's suspension, and the id of the build that is to blame, or "".
func OfSuspension(e *holdfastv1.Error) (_ Cause, build string) {
	if encoded, found := e.GetMetadata()["cause"]; found {
		return Decode(encoded, Suspended), e.Metadata["build"]
	}
	detail, _, _ := strings.Cut(e.GetMessage(), "; once that is fixed")
	if found := blamed.FindStringSubmatch(detail); found != nil {
		return Of(Suspended, found[2]), found[1]
	}
	return Of(Suspended, detail), ""
}
