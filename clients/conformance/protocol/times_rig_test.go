//go:build full

package protocol

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// beginOfTime is the watermark before the first one, endOfTime the last one.
const beginOfTime, endOfTime = math.MinInt64, math.MaxInt64

// passing is how far an attempt has come in event time.
type passing struct {
	// timers are those that are set.
	timers map[storedTimer]bool
	// newest is what SourceTimes has told of the splits, cut the same at the newest BarrierPassed.
	newest, cut map[uint32]int64
	atEnd, last bool
	// marks are the watermarks that came back, and before how much output stood in front of each.
	marks  []int64
	before []int
	// endedThrough is that of the newest BarrierPassed.
	endedThrough int64
}

type storedTimer struct {
	state uint32
	key   string
}

// timer is what its key says (rule 15.6).
type timer struct {
	at        int64
	key, name string
}

const timerMagic = "\xff\xfeHFT\xcb\x2e\x91"

func parseTimer(key string) (t timer, ok bool) {
	const head = len(timerMagic) + 10
	if len(key) < head || key[:len(timerMagic)] != timerMagic {
		return t, false
	}
	t.at = int64(binary.BigEndian.Uint64([]byte(key[len(timerMagic):])) ^ 1<<63)
	end := head + int(binary.BigEndian.Uint16([]byte(key[head-2:])))
	if len(key) < end {
		return t, false
	}
	t.key, t.name = key[head:end], key[end:]
	return t, true
}

// hasTime reports whether event time goes through the job.
func (r *rig) hasTime() bool {
	return slices.ContainsFunc(r.spec.GetOperators(), func(op *holdfastv1.Operator) bool { return op.GetWatermarks() != nil })
}

// ofTimers reports whether a state has timers.
func (r *rig) ofTimers(id uint32) bool {
	for _, s := range r.assigned.GetStateIds() {
		if s.GetId() == id {
			return slices.Contains([]string{"$event-time", "$processing-time", "$data-time"}, s.GetStateName())
		}
	}
	return false
}

func (r *rig) setTimer(op faketest.Op) {
	r.t.Helper()
	if _, ok := parseTimer(op.Key); !ok || op.Value != "" {
		r.fail("15.6", "the key %x with %d bytes of a value is no timer", op.Key, len(op.Value))
	}
	if r.time.timers == nil {
		r.time.timers = map[storedTimer]bool{}
	}
	switch op.Op {
	case holdfastv1.FlushOp_FLUSH_OP_PUT:
		r.time.timers[storedTimer{op.State, op.Key}] = true
	case holdfastv1.FlushOp_FLUSH_OP_DELETE:
		delete(r.time.timers, storedTimer{op.State, op.Key})
	default:
		r.fail("15.6", "%v is no operation on timers", op.Op)
	}
}

// timersOf returns the timers of a state in their order, and their keys.
func (r *rig) timersOf(state uint32) (all []timer, keys map[timer]string) {
	keys = map[timer]string{}
	for stored := range r.time.timers {
		if t, _ := parseTimer(stored.key); stored.state == state {
			all, keys[t] = append(all, t), stored.key
		}
	}
	slices.SortFunc(all, func(a, b timer) int {
		return cmp.Or(cmp.Compare(a.at, b.at), bytes.Compare([]byte(a.key), []byte(b.key)), cmp.Compare(a.name, b.name))
	})
	return all, keys
}

// answerDue fills in which timers are due, for the sections that ask for that.
func (r *rig) answerDue(g *holdfastv1.Get, v *holdfastv1.Values) {
	for i, sec := range g.GetSections() {
		due := sec.GetDue()
		if due == nil {
			continue
		}
		until := r.nowMs()
		if due.UntilMs != nil {
			until = due.GetUntilMs()
		}
		all, keys := r.timersOf(sec.GetStateId())
		rest := all
		if after, ok := parseTimer(string(due.GetAfter())); ok {
			rest = all[slices.Index(all, after)+1:]
		}
		out := &holdfastv1.Timers{}
		for _, t := range rest {
			if t.at > until || due.GetLimit() > 0 && len(out.Lengths) == int(due.GetLimit()) {
				out.NextMs = new(t.at)
				break
			}
			out.Lengths, out.Timers = append(out.Lengths, uint32(len(keys[t]))), append(out.Timers, keys[t]...)
		}
		v.Sections[i].Timers = out
	}
}

// sourceTimes takes how far a source is (rule 15.2).
func (r *rig) sourceTimes(m *holdfastv1.SourceTimes) {
	r.t.Helper()
	if !r.assigned.GetEventTime() || len(r.assigned.GetInputs()) > 0 {
		r.fail("15.2", "SourceTimes of an attempt without event time, or without a source")
	}
	newest := map[uint32]int64{}
	for split, at := range r.time.newest {
		newest[split] = at
	}
	for _, s := range m.GetSplits() {
		if int(s.GetSplit()) >= len(r.splits) {
			r.fail("15.2", "SourceTimes has the split %d, and there are %d", s.GetSplit(), len(r.splits))
		}
		if s.MaxTimestampMs != nil {
			newest[s.GetSplit()] = s.GetMaxTimestampMs()
		}
		r.time.atEnd = s.GetAtEnd()
	}
	r.time.newest, r.time.last = newest, r.time.last || m.GetLast()
}

// watermark tells how far time has come.
func (r *rig) watermark(at int64) {
	r.t.Helper()
	r.send(&holdfastv1.HostMessage_Watermark{Watermark: &holdfastv1.Watermark{FencingToken: r.token, TimeMs: at}})
}

func (r *rig) watermarkPassed(m *holdfastv1.WatermarkPassed) {
	r.time.marks, r.time.before = append(r.time.marks, m.GetTimeMs()), append(r.time.before, len(r.records))
}

// passesTime waits until the newest watermark has come back.
func (r *rig) passesTime(at int64) {
	r.t.Helper()
	r.await(fmt.Sprintf("WatermarkPassed{%d}", at), func() bool { return slices.Contains(r.time.marks, at) })
}

// checkTimes compares what a source has told before BarrierPassed with the records before the cut (rule 15.2).
func (r *rig) checkTimes(m *holdfastv1.CheckpointReady) {
	r.t.Helper()
	if !r.assigned.GetEventTime() || len(r.assigned.GetInputs()) > 0 || len(r.splits) != 1 {
		return
	}
	newest, read := int64(beginOfTime), m.GetPositions()[0].GetNextOffset()
	for _, at := range r.broker.times[r.startOf(0):read] {
		newest = max(newest, at)
	}
	if got, ok := r.time.cut[0]; read > r.startOf(0) && (!ok || got != newest) {
		r.fail("15.2", "checkpoint %d is cut behind a record of the time %d, and the newest time told before BarrierPassed is %d", m.GetCheckpointId(), newest, got)
	}
}

// sendAt adds a record of a time in ms to the input.
func (r *rig) sendAt(at int64, value string) {
	r.t.Helper()
	r.broker.produceAt(0, time.UnixMilli(at), value)
}
