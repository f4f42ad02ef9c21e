package stream

import (
	"encoding/binary"
	"hash/fnv"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// An attempt rests once it has had no work for restAfter, and restCheckpoints have completed meanwhile. The first of those may have
// been cut before the work.
const restAfter, restCheckpoints = 10 * time.Second, 3

// `rest` finds out whether another checkpoint of an attempt would only repeat the last one. session.mu guards this struct.
type rest struct {
	// `completed` counts the checkpoints since the last work, and `since` is when the first of them completed.
	completed int
	since     time.Time
	// `snapshot` is a hash of the last checkpoint's positions and operator state.
	snapshot uint64
	// `reported` is set if the leader may have been told that the attempt rests.
	reported bool
}

// noteWork ends the attempt's rest, and tells the leader at once. The caller holds mu.
func (x *session) noteWork() {
	r := &x.hold.rest
	if r.reported {
		x.s.sessions.Notify()
	}
	r.completed, r.reported = 0, false
}

// showsWork reports whether a message follows from records or timers.
func showsWork(m *holdfastv1.OperatorMessage) bool {
	return len(m.GetFlush().GetSections()) > 0 || m.GetSinkOutput() != nil || m.GetInputProcessed() != nil || m.GetSourceTimes() != nil
}

// noteSnapshot counts it as work if a source has moved without records, or a function has changed its operator state.
func (x *session) noteSnapshot(positions []*holdfastv1.Position, operatorState []byte) {
	var offsets []byte
	for _, p := range positions {
		offsets = binary.AppendVarint(offsets, p.NextOffset)
	}
	h := fnv.New64a()
	h.Write(offsets)
	h.Write(operatorState)
	if r := &x.hold.rest; r.snapshot != h.Sum64() {
		r.snapshot = h.Sum64()
		x.noteWork()
	}
}

func (r *rest) noteCompleted(now time.Time) {
	if r.completed == 0 {
		r.since = now
	}
	r.completed++
}

// report returns whether the attempt rests, for a report to the leader.
func (r *rest) report(now time.Time) bool {
	r.reported = r.completed >= restCheckpoints && now.Sub(r.since) >= restAfter
	return r.reported
}
