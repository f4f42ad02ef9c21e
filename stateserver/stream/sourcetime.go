package stream

import (
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// sourceOrders holds the instructions that a source gets with a watermark (rules 15.7 and 15.8).
type sourceOrders struct {
	pause bool
	// atEnd is watermark.Source.AtEnd, or the checkpoint that the source is asked to cover.
	atEnd int64
}

// askEvery is how often the leader is asked while a source waits for its alignment group.
const askEvery = 100 * time.Millisecond

// `orders` returns the instructions that accompany a watermark.
func (t *heldTime) orders(m watermark.Mark, now time.Time) sourceOrders {
	o := sourceOrders{pause: t.member != nil && t.member.Waits(m, now), atEnd: t.source.AtEnd()}
	if t.coverage != nil {
		o.atEnd = t.coverage.question()
	}
	return o
}

// `alignment` returns the report to send to the leader for a source in an alignment group, or nil for other sources.
func (t *heldTime) alignment() *internalv1.StreamAlignment {
	if t == nil || t.member == nil {
		return nil
	}
	a := &internalv1.StreamAlignment{Group: t.strategy.AlignmentGroup}
	if at := t.member.Time(t.x.node.Now()); at != watermark.End {
		a.TimeMs = &at
	}
	return a
}

// align records the event time of the slowest source in the alignment group.
func (x *session) align(slowest int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if t := x.hold.time; t != nil && t.member != nil {
		t.member.Heard(slowest, x.node.Now())
		x.hold.time.tell()
	}
}

// followSink updates the watermark from the written time of the sink that the source follows. Any other source for which a join waits
// follows the completed checkpoints instead.
func (t *heldTime) followSink(f facts) {
	if t == nil || t.source == nil || f.subtask.Token != t.x.hold.token {
		return
	}
	if !t.followsSink() {
		t.askCoverage(f.subtask.LatestCompleted)
	}
	if len(f.written) == 0 {
		return
	}
	marks := make([]watermark.Mark, len(f.written))
	for i, w := range f.written {
		marks[i] = watermark.Mark{Time: w.Ms, Idle: w.Idle, Settled: w.Settled, Vacant: w.Vacant}.WithDataTimeMs(w.DataMs)
	}
	t.source.Written(marks, t.x.node.Now())
	t.askWritten(f.written)
	t.tell()
}

// cutMark returns the newest watermark that the client had passed on at a cut. `at` is the event time of the cut. A source that
// follows a sink needs this watermark, and so does a chain that is later split while timers are due. cutMark returns nil if the
// watermark is not needed. The result is marked idle only if the input has been idle ever since the previous cut; otherwise a
// writer with occasional records would never advance time.
func (t *heldTime) cutMark(at *watermark.Mark) *watermark.Mark {
	if t == nil {
		return nil
	}
	m := t.passed
	if isBehind(m, t.passedBefore) { // the cut comes before the first watermark of the attempt is passed on
		m = t.passedBefore
	}
	if !t.followed && (at == nil || !isBehind(m, *at)) {
		return nil
	}
	if t.busy {
		m = m.Active()
	}
	t.busy = false
	return &m
}

// isBehind reports whether one mark precedes another. After a pause, data time advances while the watermark stays.
func isBehind(a, b watermark.Mark) bool {
	return a.Time < b.Time || a.Time == b.Time && a.DataTime() < b.DataTime()
}
