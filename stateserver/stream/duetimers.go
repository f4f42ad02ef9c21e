package stream

import (
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/timers"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// readDue answers a section that asks for due timers. Timers that do not fit are left for the next Get, and NextMs signals that
// there are more.
func readDue(c *getCall, sec *holdfastv1.KeySection, room int, nowMs int64) (*holdfastv1.Timers, error) {
	q := timers.Query{UntilMs: nowMs, After: sec.Due.After, Limit: maxDue, MaxBytes: room}
	if sec.Due.UntilMs != nil {
		q.UntilMs = *sec.Due.UntilMs
	}
	if n := sec.Due.Limit; n > 0 && n < maxDue {
		q.Limit = int(n)
	}
	due, err := c.due(sec.StateId, q)
	if err != nil {
		return nil, err
	}
	out := &holdfastv1.Timers{Lengths: due.Lengths, Timers: due.Keys, NextMs: due.NextMs}
	if c.byPartition {
		out.KeyGroups = due.KeyGroups
	}
	return out, nil
}

// withTimers returns a copy of s that records which states hold timers.
func (s shape) withTimers(a *holdfastv1.Assign, space coordinator.Space) shape {
	s.timers = map[uint32]string{}
	for _, st := range space.States {
		for _, id := range a.StateIds {
			if id.Id == st.ID && st.Descriptor.GetKind() == holdfastv1.StateKind_STATE_KIND_TIMERS {
				s.timers[id.Id] = fmt.Sprintf("state %q of operator %q", id.StateName, id.OperatorUid)
			}
		}
	}
	return s
}

// maxDue limits the number of timers in one answer.
const maxDue = 1 << 16

// checkDue refuses a malformed request for due timers.
func (s shape) checkDue(where string, sec *holdfastv1.KeySection) *holdfastv1.Error {
	switch {
	case !s.states[sec.StateId]:
		return failure.Violation("4.2", fmt.Sprintf("%s: unknown state id %d; Assign gave %s", where, sec.StateId, s.stateIDs()))
	case s.timers[sec.StateId] == "":
		return failure.Violation("15.6", fmt.Sprintf("%s: asks for due timers of the state %d, which is not a timer state", where, sec.StateId))
	case len(sec.KeyLengths)+len(sec.Keys)+len(sec.PartLengths)+len(sec.Parts) > 0 || sec.KeyGroup != nil || sec.Pages:
		return failure.Violation("15.6", where+": asks for due timers together with keys or a key group; timers are asked for over all key groups")
	}
	if _, ok := keyedstate.SplitTimer(sec.Due.After); !ok && len(sec.Due.After) > 0 {
		return failure.Violation("15.6", where+": after is not a valid timer")
	}
	return nil
}

// checkTimers refuses operations on a timer state that neither set nor delete a timer.
func (s shape) checkTimers(where string, sec *holdfastv1.FlushSection) *holdfastv1.Error {
	name := s.timers[sec.StateId]
	if name == "" {
		return nil
	}
	if err := keyedstate.CheckTimers(sec.Ops, sec.KeyLengths, sec.Keys, len(sec.Values)); err != nil {
		return failure.Violation("15.6", fmt.Sprintf("%s: %s: %v", where, name, err))
	}
	return nil
}

// checkTimerLengths is like checkLengths for timers. A timer may be longer than a key, because a timer has other fields too.
func checkTimerLengths(where, name string, lengths []uint32, packed []byte, limit uint32) *holdfastv1.Error {
	limit += keyedstate.MaxRowSuffix
	for rest, i := packed, 0; i < len(lengths) && int(lengths[i]) <= len(rest); i++ {
		if n := lengths[i]; n > limit {
			return failure.TooLarge(fmt.Sprintf("%s: a timer of the key %s has %d bytes with its name, at most %d are allowed; use a shorter name",
				name, keyedstate.ShowKey(rest[:n]), n, limit))
		}
		rest = rest[lengths[i]:]
	}
	return checkLengths(where, "key", lengths, packed, limit)
}
