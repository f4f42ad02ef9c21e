package harness

import (
	"fmt"
	"math"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// shufflerTime is what an attempt knows of event time.
type shufflerTime struct {
	// marks are watermarks before which inputs are to be processed, each behind the input with that number.
	marks []shufflerMark
	time  int64 // the newest watermark that was passed on
	any   bool  // there was one
	said  map[uint32]int64
	last  bool // SourceTimes.last was sent
	// draining is a checkpoint whose cut waits for the end of time.
	draining uint64
}

type shufflerMark struct {
	behind uint64
	*holdfastv1.Watermark
}

// told takes a watermark.
func (a *shufflerAttempt) told(st *Stream, m *holdfastv1.Watermark) error {
	a.marks = append(a.marks, shufflerMark{a.newest, m})
	err := a.due(st, nil)
	if a.draining > a.barrier && a.time == math.MaxInt64 {
		a.cut(st, a.draining)
	}
	return err
}

// drain brings time to its end before the cut. A counter has to be there already.
func (a *shufflerAttempt) drain(st *Stream, checkpoint uint64) error {
	a.draining = checkpoint
	switch {
	case a.time == math.MaxInt64:
		a.cut(st, checkpoint)
	case len(a.Inputs) > 0:
		return fmt.Errorf("the barrier that drains came at the time %d", a.time)
	default:
		a.tellTimes(st, true)
	}
	return nil
}

// due passes on the watermarks that stand before an input; nil: before what has not come. None of its records may be behind them.
func (a *shufflerAttempt) due(st *Stream, next *holdfastv1.Input) error {
	for len(a.marks) > 0 && a.marks[0].behind <= a.newest-uint64(len(a.inputs)) {
		m := a.marks[0]
		a.marks = a.marks[1:]
		if a.any && m.TimeMs < a.time {
			return fmt.Errorf("time %d came after %d", m.TimeMs, a.time)
		}
		a.time, a.any = m.TimeMs, true
		_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_WatermarkPassed{WatermarkPassed: &holdfastv1.WatermarkPassed{
			FencingToken: a.FencingToken, TimeMs: m.TimeMs, Idle: m.Idle,
		}}})
	}
	if next.GetLast() && a.EventTime && a.time != math.MaxInt64 {
		return fmt.Errorf("no more records come, and time is %d", a.time)
	}
	for _, at := range next.GetBatch().GetTimestampsMs() {
		if a.any && at <= a.time {
			return fmt.Errorf("a record of time %d came to %s/%d behind the watermark %d", at, a.OperatorUid, a.SubtaskIndex, a.time)
		}
	}
	return nil
}

// tellTimes tells how far a source is.
func (a *shufflerAttempt) tellTimes(st *Stream, last bool) {
	if !a.EventTime || len(a.Inputs) > 0 || a.last {
		return
	}
	m := &holdfastv1.SourceTimes{FencingToken: a.FencingToken, Last: last}
	if a.said == nil {
		a.said = map[uint32]int64{}
	}
	for i, split := range a.Splits {
		if at := a.at[split.Partition]; at > split.GetStartOffset() && at != a.said[split.Partition] {
			a.said[split.Partition] = at
			m.Splits = append(m.Splits, &holdfastv1.SplitTime{Split: uint32(i), MaxTimestampMs: new(at - 1), AtEnd: at == a.stop[split.Partition]})
		}
	}
	a.last = last
	if last || len(m.Splits) > 0 {
		_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SourceTimes{SourceTimes: m}})
	}
}

// timeEnds reports whether time is at its end, which a source asks for.
func (a *shufflerAttempt) timeEnds(st *Stream) bool {
	a.tellTimes(st, true)
	return !a.EventTime || a.time == math.MaxInt64
}
