package stream

import (
	"time"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// barrierTimes is what this host saw of the newest barrier of a stream.
type barrierTimes struct {
	checkpoint uint64
	startDelay time.Duration
	// alignment is absent where the first barrier is that of the client.
	alignment    *uint64
	sent, passed time.Time
	// time is how far event time was at the cut.
	time *watermark.Mark
	// passedOn is the watermark that the client had passed on by then, where anybody needs that.
	passedOn *watermark.Mark
}

// barrierSent notes that a barrier goes to the client, and when the first one of another subtask came; zero: there was none. The
// trigger's time is the leader's clock, so the delay is no better than the two clocks agree.
func (t *barrierTimes) barrierSent(checkpoint uint64, triggeredMs int64, first, now time.Time) {
	*t = barrierTimes{checkpoint: checkpoint, sent: now}
	if first.IsZero() {
		first = now
	} else {
		t.alignment = new(uint64(max(now.Sub(first), 0).Microseconds()))
	}
	t.startDelay = max(first.Sub(time.UnixMilli(triggeredMs)), 0)
}

// barrierPassed notes the cut. One of another checkpoint says nothing.
func (t *barrierTimes) barrierPassed(checkpoint uint64, now time.Time, at, passedOn *watermark.Mark) {
	if checkpoint == t.checkpoint && t.passed.IsZero() {
		t.passed, t.time, t.passedOn = now, at, passedOn
	}
}

// ready gives the times of a checkpoint whose CheckpointReady came, nil if this
// stream did not send its barrier: the attempt was resumed here in between.
func (t *barrierTimes) ready(checkpoint uint64, now time.Time) *holdfastv1.SubtaskCheckpointTimes {
	if checkpoint != t.checkpoint || t.sent.IsZero() {
		return nil
	}
	out := &holdfastv1.SubtaskCheckpointTimes{StartDelayUs: uint64(t.startDelay.Microseconds()), AlignmentUs: t.alignment}
	if m := t.time; m != nil {
		out.WatermarkMs, out.DataTimeMs = new(m.Time), m.DataTimeMs()
	}
	if m := t.passedOn; m != nil {
		out.PassedWatermarkMs, out.PassedDataTimeMs, out.PassedIdle, out.PassedSettled = new(m.Time), m.DataTimeMs(), m.Idle, m.Settled
	}
	if !t.passed.IsZero() {
		out.SyncUs = proto.Uint64(uint64(t.passed.Sub(t.sent).Microseconds()))
		out.AsyncUs = proto.Uint64(uint64(now.Sub(t.passed).Microseconds()))
	}
	return out
}
