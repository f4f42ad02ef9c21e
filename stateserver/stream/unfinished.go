package stream

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// scanner reads the entries of a state page by page.
type scanner interface {
	Scan(stateID uint32, after keyedstate.Cursor, limit, maxBytes int) (page keyedstate.Page, next keyedstate.Cursor, done bool, err error)
}

// `unfinished` describes a state whose entries are not emitted at the end of the input, or by a drain.
type unfinished struct {
	state    uint32
	operator string
	// `text` is a format string with one verb, for the number of entries.
	text string
}

const (
	openWindows = "keys with a window that is not complete: %d. The end of the input does not close windows by count, and a drain " +
		"does not close those by processing time either, so their values are in no result until a later run completes them"
	pendingTimers = "timers of processing time that have not fired: %d. Timers of event time fire at the end"
)

// unfinishedStates selects the states of count windows, of processing-time windows, and of the program's processing-time timers.
func unfinishedStates(states []coordinator.SubtaskState) (out []unfinished) {
	for _, s := range states {
		w := s.Definition.GetWindows()
		isBuiltIn := func(other coordinator.SubtaskState) bool {
			return other.OperatorUID == s.OperatorUID && other.Name == coordinator.DataTimers
		}
		switch {
		case (w.GetCount() > 0 || w.GetProcessingTime()) && strings.HasPrefix(s.Name, "windows-"):
			out = append(out, unfinished{s.ID, s.OperatorUID, openWindows})
		case s.Definition == nil && s.Name == "$processing-time" && !slices.ContainsFunc(states, isBuiltIn): // final() is built in, although its state has no Definition
			out = append(out, unfinished{s.ID, s.OperatorUID, pendingTimers})
		}
	}
	return out
}

// countUnfinished returns a notice for each of the given states that is not empty.
func countUnfinished(states []unfinished, st scanner, subtask uint32) (notices []*holdfastv1.OperatorTotals) {
	for _, s := range states {
		if n := countEntries(st, s.state); n > 0 {
			text := fmt.Sprintf("the input has ended, and subtask %d of %q still has %s", subtask, s.operator, fmt.Sprintf(s.text, n))
			notices = append(notices, &holdfastv1.OperatorTotals{OperatorUid: s.operator, Notices: []*holdfastv1.Notice{{Kind: "unfinished", Text: text}}})
		}
	}
	return notices
}

// countEntries counts the entries of a state. It stops silently at the first error, which the code that writes the state will
// report.
func countEntries(st scanner, state uint32) (n int) {
	const pageEntries = 4096
	var after keyedstate.Cursor
	for {
		page, next, done, err := st.Scan(state, after, pageEntries, pageBytes)
		n += len(page.KeyLengths)
		if done || err != nil {
			return n
		}
		after = next
	}
}

// withUnfinished adds notices to the last totals of an attempt. The caller holds mu.
func (x *session) withUnfinished(token uint64, totals, notices []*holdfastv1.OperatorTotals) []*holdfastv1.OperatorTotals {
	if len(notices) == 0 || !x.has(token) {
		return totals
	}
	for _, t := range notices {
		x.notify(t.OperatorUid, t.Notices[0].Kind, t.Notices[0].Text)
	}
	return x.totals(totals)
}

// mayLeaveUnfinished reports whether a checkpoint drains the job, and the attempt has states that a drain does not emit.
func (h *held) mayLeaveUnfinished(checkpoint uint64) bool {
	return len(h.unfinished) > 0 && h.barriers.newest.checkpoint == checkpoint && h.barriers.newest.drains
}
