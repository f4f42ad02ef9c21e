package scenario

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// output returns a batch of one record.
func (s *rawSlot) output(seq uint64, change func(*holdfastv1.SinkOutput)) *holdfastv1.OperatorMessage {
	o := &holdfastv1.SinkOutput{FencingToken: s.assign.FencingToken, OutputSeq: seq, SinkId: 1, Batch: &holdfastv1.OutputBatch{
		KeyLengths: []uint32{2}, Keys: []byte("k"), ValueLengths: []uint32{2}, Values: []byte("v"), TimestampsMs: []int64{1},
	}}
	if change != nil {
		change(o)
	}
	return up(o)
}

// nextBarrier begins a checkpoint and waits for its barrier.
func (s *rawSlot) nextBarrier() uint64 {
	s.job.t.Helper()
	r, err := s.job.c.Trigger(s.job.id, harness.RandomName("trigger"))
	if err != nil {
		s.job.t.Fatal(err)
	}
	s.await("the barrier", func(m *holdfastv1.HostMessage) bool { return m.GetBarrier().GetCheckpointId() == r.CheckpointId })
	return r.CheckpointId
}

func badOutputs() []badFrame {
	const at = "SinkOutput output_seq 1: "
	bad := func(name, rule, text string, change func(*holdfastv1.SinkOutput)) badFrame {
		return badFrame{name: name, send: func(s *rawSlot) { s.send(s.output(1, change)) }, want: violates(rule, text)}
	}
	finished := func(s *rawSlot) {
		s.send(up(&holdfastv1.Finished{FencingToken: s.assign.FencingToken, Seq: 1, Positions: []*holdfastv1.Position{{Topic: "t"}}}))
	}
	return []badFrame{
		bad("output of another sink", "12.1", at+"unknown sink id 2; Assign.sinks has 1, numbered from 1", func(o *holdfastv1.SinkOutput) { o.SinkId = 2 }),
		bad("output of sink 0", "12.1", at+"unknown sink id 0; Assign.sinks has 1, numbered from 1", func(o *holdfastv1.SinkOutput) { o.SinkId = 0 }),
		bad("an output_seq left out", "12.1", "SinkOutput output_seq 2: 1 is next in this attempt", func(o *holdfastv1.SinkOutput) { o.OutputSeq = 2 }),
		bad("output without a batch", "12.1", at+"batch is missing", func(o *holdfastv1.SinkOutput) { o.Batch = nil }),
		bad("output that does not add up", "12.1", at+"the value lengths add up to 1, but there are 2 bytes", func(o *holdfastv1.SinkOutput) { o.Batch.Values = []byte("vv") }),
		bad("output to a topic that is not there", "12.1", at+"record 0 goes to topic 1, but the sink has 1", func(o *holdfastv1.SinkOutput) { o.Batch.Topics = []uint32{1} }),
		bad("output with a token of nobody", "3.8", "SinkOutput: this stream was never given its fencing token, #", func(o *holdfastv1.SinkOutput) { o.FencingToken += 1_000_000 }),
		{name: "a Ready without BarrierPassed", send: func(s *rawSlot) {
			s.send(s.output(1, nil))
			s.ready([]*holdfastv1.Position{{Topic: "t"}})
		}, want: violates("12.2", "CheckpointReady for checkpoint # without BarrierPassed for it, so the node cannot tell which output is before the cut")},
		{name: "a Finished behind output", send: func(s *rawSlot) {
			s.send(s.output(1, nil))
			finished(s)
		}, want: violates("12.5", "Finished: the output through output_seq 1 is in no completed checkpoint, only the output through 0 is; wait for a checkpoint that completes after it")},
		{name: "a Finished behind output that is behind a cut", send: func(s *rawSlot) {
			s.send(s.output(1, nil))
			n := s.nextBarrier()
			s.send(up(&holdfastv1.BarrierPassed{FencingToken: s.assign.FencingToken, CheckpointId: n}))
			s.send(s.output(2, nil))
			s.send(up(&holdfastv1.CheckpointReady{FencingToken: s.assign.FencingToken, Seq: 1, CheckpointId: n, Positions: []*holdfastv1.Position{{Topic: "t", NextOffset: 1}}}))
			s.await("CheckpointComplete", func(m *holdfastv1.HostMessage) bool { return m.GetCheckpointComplete().GetCheckpointId() == n })
			s.send(up(&holdfastv1.Finished{FencingToken: s.assign.FencingToken, Seq: 2, Positions: []*holdfastv1.Position{{Topic: "t", NextOffset: 1}}}))
		}, want: violates("12.5", "Finished: the output through output_seq 2 is in no completed checkpoint, only the output through 1 is; wait for a checkpoint that completes after it")},
	}
}

// BadOutput sends output that breaks section 12 of the protocol: each ends its stream with
// its reason. In between a stream breaks and asks for its attempt: it gets Fenced, and the
// next attempt begins with an empty spool (rule 12.4).
func BadOutput(t *testing.T, c *harness.Cluster, sink *holdfastv1.SinkSpec) {
	node := c.Followers()[0]
	job := func(t *testing.T) *rawJob {
		return newRawJob(t, c.For(t), node, harness.FlusherConfig{CheckpointMs: 3_600_000, Sink: sink})
	}
	for _, bad := range badOutputs() {
		t.Run(bad.name, func(t *testing.T) {
			j := job(t)
			s := j.assigned()
			bad.send(s)
			expectFailure(t, bad.name, s.End(harness.Patience()), bad.want)
			mustCancel(t, c, j.id)
		})
	}
	t.Run("output where no sink is", func(t *testing.T) {
		j := newRawJob(t, c.For(t), node, harness.FlusherConfig{CheckpointMs: 3_600_000})
		s := j.assigned()
		s.send(s.output(1, nil))
		expectFailure(t, "output where no sink is", s.End(harness.Patience()), violates("12.1", "SinkOutput: the subtask has no sink whose output the host publishes; Assign.sinks is empty"))
		mustCancel(t, c, j.id)
	})
	t.Run("late output is dropped", func(t *testing.T) { lateOutput(t, job(t)) })
	t.Run("no attempt goes on", func(t *testing.T) { fencedOutput(t, job(t)) })
}

// lateOutput sends output of an attempt that is over on the stream that has the next one.
func lateOutput(t *testing.T, j *rawJob) {
	s := j.assigned()
	old := *s
	s.send(s.output(1, nil))
	s.await("SinkAck", func(m *holdfastv1.HostMessage) bool { return m.GetSinkAck().GetThroughOutputSeq() == 1 })
	s.send(up(&holdfastv1.Failed{
		FencingToken: s.assign.FencingToken, FailureClass: holdfastv1.FailureClass_FAILURE_CLASS_USER,
		Error: &holdfastv1.Error{Reason: holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, Message: "on purpose"},
	}))
	s.await("the next attempt", func(m *holdfastv1.HostMessage) bool { return s.take(m) })
	s.send(old.output(1, nil))
	s.send(old.output(2, nil))
	s.send(s.output(1, nil))
	s.await("SinkAck", func(m *holdfastv1.HostMessage) bool { return m.GetSinkAck().GetThroughOutputSeq() == 1 })
	s.completeWith(1, 1)
	mustCancel(t, j.c, j.id)
}

// completeWith completes a checkpoint, in which so many records must be.
func (s *rawSlot) completeWith(seq, records uint64) {
	t := s.job.t
	t.Helper()
	n := s.nextBarrier()
	s.send(up(&holdfastv1.BarrierPassed{FencingToken: s.assign.FencingToken, CheckpointId: n}))
	s.send(up(&holdfastv1.CheckpointReady{FencingToken: s.assign.FencingToken, Seq: seq, CheckpointId: n, Positions: []*holdfastv1.Position{{Topic: "t"}}}))
	s.await("CheckpointComplete", func(m *holdfastv1.HostMessage) bool { return m.GetCheckpointComplete().GetCheckpointId() == n })
	for _, k := range s.job.c.MustDescribe(s.job.id).Sinks {
		if k.Records != records {
			t.Errorf("%d records are in checkpoint %d, and its attempt put out %d", k.Records, n, records)
		}
	}
}

// fencedOutput breaks a stream with output behind its cut, and asks for the attempt.
func fencedOutput(t *testing.T, j *rawJob) {
	s, h := j.open(), j.hello()
	s.send(up(h))
	s.await("an assignment", func(m *holdfastv1.HostMessage) bool { return s.take(m) })
	s.send(s.output(1, nil))
	s.await("SinkAck", func(m *holdfastv1.HostMessage) bool { return m.GetSinkAck().GetThroughOutputSeq() == 1 })
	s.Break()

	next := j.open()
	h.Resume = &holdfastv1.ResumeAttempt{Attempt: s.assign.Attempt}
	next.send(up(h))
	if m := next.await("Fenced", func(m *holdfastv1.HostMessage) bool { return m.GetFenced() != nil || m.GetResume() != nil }); m.GetResume() != nil || m.GetFenced().Attempt == s.assign.Attempt {
		t.Fatalf("an attempt with a spool goes on: %v", m)
	}
	next.await("an assignment", func(m *holdfastv1.HostMessage) bool { return next.take(m) })
	next.completeWith(1, 0)
	mustCancel(t, j.c, j.id)
}
