package holdfasttest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// state holds the program's state as nodes would store it. Unlike a node, it never splits large lists and maps into parts.
type state struct {
	ids         []*holdfastv1.StateId
	descriptors map[uint32]*holdfastv1.StateDescriptor
	values      map[uint32]map[string][]byte
	// timers maps the id of each timer state to its time domain.
	timers map[uint32]holdfast.TimeDomain
	// lags has the states of timers that wait for data time, and says how far their operator trails it.
	lags map[uint32]int64
}

// dataTime is the domain of the timers that windows and joins set for data time.
const dataTime = holdfast.ProcessingTime + 1

func newState(spec *holdfastv1.JobSpec) *state {
	s := &state{descriptors: map[uint32]*holdfastv1.StateDescriptor{}, values: map[uint32]map[string][]byte{}, timers: map[uint32]holdfast.TimeDomain{}}
	s.lags = map[uint32]int64{}
	flow := resultflow.Of(spec)
	for _, o := range spec.GetOperators() {
		for _, d := range o.GetStates() {
			if d.GetOnlyIfRestored() { // there is no earlier version of the program to restore it from
				continue
			}
			id := uint32(len(s.ids) + 1)
			s.ids = append(s.ids, &holdfastv1.StateId{OperatorUid: o.GetUid(), StateName: d.GetName(), Id: id})
			s.descriptors[id], s.values[id] = d, map[string][]byte{}
			if d.GetKind() == holdfastv1.StateKind_STATE_KIND_TIMERS {
				s.timers[id] = holdfast.EventTime
				switch d.GetName() {
				case "$processing-time":
					s.timers[id] = holdfast.ProcessingTime
				case "$data-time":
					s.timers[id], s.lags[id] = dataTime, flow[o.GetUid()].Lag
				default:
					if f := flow[o.GetUid()]; f.WaitsForData || f.Role == resultflow.Opaque && f.TimeWait(resultflow.Settings{StrictTime: spec.GetStrictTime()}) > 0 {
						s.lags[id] = f.WatermarkLag()
					}
				}
			}
		}
	}
	return s
}

func (s *state) apply(f *holdfastv1.Flush, now int64) error {
	for _, op := range faketest.Ops(f) {
		rules, held := faketest.Rules(s.descriptors[op.State]), s.values[op.State]
		old, found := held[op.Key]
		value, kept, err := rules.Combine(nil, byte(op.Op), old, found, []byte(op.Value), now)
		if err != nil {
			return fmt.Errorf("state %q: %w", s.descriptors[op.State].GetName(), err)
		}
		delete(held, op.Key)
		if kept {
			held[op.Key] = value
		}
	}
	return nil
}

func (s *state) answer(g *holdfastv1.Get, now int64) *holdfastv1.Values {
	v := faketest.AnswerGet(g, func(sec *holdfastv1.KeySection, key string) (string, bool) {
		value, found := s.values[sec.GetStateId()][key]
		return string(value), found
	})
	v.TimeMs = now
	for i, sec := range g.GetSections() {
		if sec.GetDue() != nil {
			v.Sections[i].Timers = s.answerDue(sec, now)
		}
	}
	return v
}

// timer is a timer in its stored form (docs/internals/protocol.md, 15.6).
type timer struct {
	time      int64
	key, name string
	stored    string
}

// timerHead is the number of bytes before the key: the common prefix, the time, and the length of the key.
const timerHead = 18

func timerOf(stored string) timer {
	b := []byte(stored)
	end := timerHead + int(binary.BigEndian.Uint16(b[timerHead-2:]))
	return timer{int64(binary.BigEndian.Uint64(b[8:]) ^ 1<<63), stored[timerHead:end], stored[end:], stored}
}

// compare orders timers as a node does: by time, then by key (shorter keys first), then by name.
func (t timer) compare(o timer) int { return strings.Compare(t.stored, o.stored) }

// sorted returns the timers of a state in the order in which they fire.
func (s *state) sorted(id uint32) (all []timer) {
	for stored := range s.values[id] {
		all = append(all, timerOf(stored))
	}
	slices.SortFunc(all, timer.compare)
	return all
}

func (s *state) answerDue(sec *holdfastv1.KeySection, now int64) *holdfastv1.Timers {
	due, out := sec.GetDue(), &holdfastv1.Timers{}
	until := now
	if due.UntilMs != nil {
		until = due.GetUntilMs()
	}
	for _, t := range s.sorted(sec.GetStateId()) {
		switch {
		case len(due.GetAfter()) > 0 && t.compare(timerOf(string(due.GetAfter()))) <= 0:
		case t.time > until || due.GetLimit() > 0 && len(out.GetLengths()) == int(due.GetLimit()):
			out.NextMs = new(t.time)
			return out
		default:
			out.Lengths = append(out.Lengths, uint32(len(t.stored)))
			out.Timers = append(out.Timers, t.stored...)
		}
	}
	return out
}

// due reports whether any timer is due.
func (s *state) due(watermark, data, now int64) bool {
	for id, domain := range s.timers {
		until := map[holdfast.TimeDomain]int64{holdfast.EventTime: watermark, holdfast.ProcessingTime: now, dataTime: data}[domain]
		if lag, waits := s.lags[id]; waits && until < math.MaxInt64 {
			until = max(min(until, data), math.MinInt64+1+lag) - lag
		}
		for stored := range s.values[id] {
			if timerOf(stored).time <= until {
				return true
			}
		}
	}
	return false
}

// `find` returns the numeric id of an operator's named state.
func (s *state) find(uid, name string) (uint32, error) {
	var known []string
	for _, id := range s.ids {
		if id.GetOperatorUid() == uid && id.GetStateName() == name {
			return id.GetId(), nil
		}
		known = append(known, fmt.Sprintf("%s of %s", id.GetStateName(), id.GetOperatorUid()))
	}
	return 0, fmt.Errorf("operator %q has no state %q; there are: %s", uid, name, strings.Join(known, ", "))
}

// `live` returns a key's value in the given state, leaving out expired data.
func (s *state) live(id uint32, key []byte, now int64) (value []byte, rules statevalue.State, found bool) {
	rules = faketest.Rules(s.descriptors[id])
	stored, found := s.values[id][string(key)]
	if found {
		value, found = rules.Live(nil, stored, now)
	}
	return bytes.Clone(value), rules, found
}
