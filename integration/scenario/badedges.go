package scenario

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// badEdges are frames of a source or of an adder whose records come from it.
func badEdges() map[string]struct {
	source bool
	send   func(s *rawSlot)
	want   failure
} {
	output := func(edge uint32) func(s *rawSlot) {
		return func(s *rawSlot) { s.send(s.output(1, func(o *holdfastv1.SinkOutput) { o.SinkId, o.EdgeId = 0, edge })) }
	}
	processed := func(through uint64) func(s *rawSlot) {
		return func(s *rawSlot) {
			s.send(up(&holdfastv1.InputProcessed{FencingToken: s.assign.FencingToken, ThroughInputSeq: through}))
		}
	}
	return map[string]struct {
		source bool
		send   func(s *rawSlot)
		want   failure
	}{
		"output on an unknown edge": {true, output(7), violates("14.3", "SinkOutput output_seq 1: unknown edge id 7; Assign.outputs has 1")},
		"output where no edge is":   {false, output(1), violates("14.3", "SinkOutput output_seq 1: edge id 1, but Assign.outputs is empty")},
		"a source with inputs":      {true, processed(1), violates("14.4", "InputProcessed: the chain begins with a source; Assign.inputs is empty")},
		"an input that never came":  {false, processed(3), failure{reason: violation, outcome: "final", metadata: []string{"rule"}}},
		"positions without splits": {false, func(s *rawSlot) {
			s.send(up(&holdfastv1.CheckpointReady{FencingToken: s.assign.FencingToken, Seq: 1, CheckpointId: 1, Positions: []*holdfastv1.Position{{Topic: "t"}}}))
		}, violates("14.5", "CheckpointReady: there are 1 positions, but the chain has no splits: its records come from other subtasks")},
		"a Ready without BarrierPassed": {true, func(s *rawSlot) {
			s.send(up(&holdfastv1.CheckpointReady{FencingToken: s.assign.FencingToken, Seq: 1, CheckpointId: 1, Positions: []*holdfastv1.Position{{Topic: "t", Partition: s.assign.SubtaskIndex}}}))
		}, violates("12.2", "CheckpointReady for checkpoint 1 without BarrierPassed for it, so the node cannot tell which output is before the cut")},
	}
}

// BadEdges sends frames that break section 14 of the protocol: each ends its stream with its reason.
func BadEdges(t *testing.T, c *harness.Cluster) {
	node := c.Followers()[0]
	for name, bad := range badEdges() {
		t.Run(name, func(t *testing.T) {
			j := newRawJob(t, c.For(t), node, harness.FlusherConfig{CheckpointMs: 3_600_000, Slots: 2, Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH})
			for _, s := range j.shuffling() {
				if len(s.assign.Inputs) == 0 == bad.source {
					bad.send(s)
					expectFailure(t, name, s.End(harness.Patience()), bad.want)
					break
				}
			}
			mustCancel(t, c, j.id)
		})
	}
}

// shuffling opens the streams of two sources and their two receivers, and waits for their assignments.
func (j *rawJob) shuffling() (slots [4]*rawSlot) {
	for i := range slots {
		s, h := j.open(), j.hello()
		h.AcceptsEdges, h.AcceptsTime = true, true
		s.send(up(h))
		if i == 0 {
			s.await("the question for splits", func(m *holdfastv1.HostMessage) bool {
				s.take(m)
				return m.GetDiscoverSplits() != nil
			})
		}
		slots[i] = s
	}
	for _, s := range slots {
		s.await("an assignment", func(m *holdfastv1.HostMessage) bool { return s.take(m) })
	}
	return slots
}
