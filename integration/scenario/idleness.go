package scenario

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// IdlenessEndsFirst checks that a receiver learns of the end of a silence before it gets the records that ended it (rule T8).
func IdlenessEndsFirst(t *testing.T, c *harness.Cluster) {
	t.Run("between watermarks", func(t *testing.T) {
		source, receiver := idlePair(t, c.For(t), 0)
		source.emitAt(1, 30_000)
		if receiver.idleAtNextInput() {
			t.Error("the record came from an idle source")
		}
	})
	t.Run("before an idle watermark is passed on", func(t *testing.T) {
		source, receiver := idlePair(t, c.For(t), 200)
		w := source.await("the clock's next watermark", func(m *holdfastv1.HostMessage) bool { return m.GetWatermark() != nil }).GetWatermark()
		source.emitAt(1, w.TimeMs)
		if !receiver.idleAtNextInput() {
			t.Error("the output of a timer ended the silence")
		}
		source.emitAt(2, w.TimeMs+1)
		if receiver.idleAtNextInput() {
			t.Error("the record came from an idle source")
		}
		source.passOn(w)
		next := receiver.await("that watermark", func(m *holdfastv1.HostMessage) bool {
			got := m.GetWatermark()
			receiver.passOn(got)
			return got.GetIdle() || got.GetTimeMs() == w.TimeMs
		})
		if next.GetWatermark().Idle {
			t.Error("the outdated watermark made the source idle again")
		}
	})
}

// idlePair starts a job whose sources fall silent. It returns one of them and the receiver of its records, once that is idle too.
func idlePair(t *testing.T, c *harness.Cluster, quietMs uint64) (source, receiver *rawSlot) {
	j := newRawJob(t, c, c.Followers()[0], harness.FlusherConfig{
		CheckpointMs: 3_600_000, Slots: 2, Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH,
		Watermarks: &holdfastv1.WatermarkStrategy{IdleMs: 200, QuietMs: quietMs},
	})
	for _, s := range j.shuffling() {
		s.keepAlive()
		if group := keyedstate.KeyGroup([]byte("k"), s.assign.MaxParallelism); len(s.assign.Inputs) == 0 {
			source = s
			s.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(20_000)), AtEnd: true})
			s.becomesIdle()
		} else if s.assign.KeyGroupStart <= group && group < s.assign.KeyGroupEnd {
			receiver = s
		}
	}
	receiver.becomesIdle()
	return source, receiver
}

// emitAt sends one record with a timestamp to the next operator.
func (s *rawSlot) emitAt(seq uint64, ms int64) {
	s.send(s.output(seq, func(o *holdfastv1.SinkOutput) { o.SinkId, o.EdgeId, o.Batch.TimestampsMs[0] = 0, 1, ms }))
}

// passOn answers a watermark, which may be nil.
func (s *rawSlot) passOn(w *holdfastv1.Watermark) {
	if w != nil {
		s.send(up(&holdfastv1.WatermarkPassed{FencingToken: w.FencingToken, TimeMs: w.TimeMs, Idle: w.Idle}))
	}
}

// becomesIdle passes watermarks on until one is idle.
func (s *rawSlot) becomesIdle() {
	s.await("an idle watermark", func(m *holdfastv1.HostMessage) bool {
		s.passOn(m.GetWatermark())
		return m.GetWatermark().GetIdle()
	})
}

// idleAtNextInput reports whether an idle receiver is still idle when its next records come.
func (s *rawSlot) idleAtNextInput() bool {
	idle := true
	input := s.await("records", func(m *holdfastv1.HostMessage) bool {
		if w := m.GetWatermark(); w != nil {
			s.passOn(w)
			idle = w.Idle
		}
		return m.GetInput() != nil
	}).GetInput()
	s.send(up(&holdfastv1.InputProcessed{FencingToken: input.FencingToken, ThroughInputSeq: input.InputSeq}))
	return idle
}
