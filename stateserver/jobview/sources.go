package jobview

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Source describes a source that reports its progress or has a replication slot.
type Source struct {
	OperatorUID string `json:"operator_uid"`
	// Activity and LagMs are as in SubtaskFlow, and are known only while the source runs.
	Activity string  `json:"activity,omitempty"`
	LagMs    *uint64 `json:"lag_ms,omitempty"`
	// The other fields are as in ReplicationSlot.
	Slot          string  `json:"slot,omitempty"`
	RetainedBytes *uint64 `json:"retained_bytes,omitempty"`
	SafeBytes     *int64  `json:"safe_bytes,omitempty"`
	SlotProblem   string  `json:"slot_problem,omitempty"`
}

// Sources returns the sources of a job that have something to show, in the order of the specification.
func Sources(d *holdfastv1.JobDescription) (out []Source) {
	for _, o := range d.GetSpec().GetOperators() {
		s := Source{OperatorUID: o.GetUid()}
		for _, subtask := range d.GetSubtasks() {
			if f := subtask.GetFlow(); subtask.GetOperatorUid() == s.OperatorUID && f != nil && (f.Activity != "" || f.LagMs != nil) {
				s.Activity, s.LagMs = f.Activity, f.LagMs
			}
		}
		for _, slot := range d.GetReplicationSlots() {
			if slot.GetOperatorUid() != s.OperatorUID {
				continue
			}
			s.Slot, s.SafeBytes, s.SlotProblem = slot.GetName(), slot.SafeBytes, slot.GetProblem()
			if s.SlotProblem == "" {
				s.RetainedBytes = new(slot.GetRetainedBytes())
			}
		}
		if s != (Source{OperatorUID: s.OperatorUID}) {
			out = append(out, s)
		}
	}
	return out
}

// Text returns the description as one line.
func (s Source) Text() string {
	var parts []string
	if s.Activity != "" {
		parts = append(parts, s.Activity)
	}
	if s.LagMs != nil {
		parts = append(parts, fmt.Sprintf("lag %.1f s", float64(*s.LagMs)/1000))
	}
	switch {
	case s.SlotProblem != "":
		parts = append(parts, fmt.Sprintf("slot %s: %s", s.Slot, s.SlotProblem))
	case s.SafeBytes != nil:
		parts = append(parts, fmt.Sprintf("slot %s retains %s of WAL, and is lost after %s more", s.Slot, humanize.IBytes(*s.RetainedBytes), humanize.IBytes(uint64(max(*s.SafeBytes, 0)))))
	case s.Slot != "":
		parts = append(parts, fmt.Sprintf("slot %s retains %s of WAL", s.Slot, humanize.IBytes(*s.RetainedBytes)))
	}
	return strings.Join(parts, "; ")
}

// GapsOfOlderState returns a warning for each source with a replication slot, for a job that starts from other state than its newest.
func GapsOfOlderState(spec *holdfastv1.JobSpec) (warnings []string) {
	for _, o := range spec.GetOperators() {
		if o.GetSource().GetTraits().GetHoldsSlot() {
			warnings = append(warnings, fmt.Sprintf("the replication slot of source %s has only the changes since the newest checkpoint of job %s. "+
				"From older state, or from that of another job, the job is suspended with a gap, until `holdfast resume %[2]s --accept-gap`", o.GetUid(), spec.GetName()))
		}
	}
	return warnings
}
