package scenario

import (
	"math"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func timedJob(t *testing.T, c *harness.Cluster) *rawJob {
	return newRawJob(t, c.For(t), c.Followers()[0], harness.FlusherConfig{CheckpointMs: 3_600_000, Watermarks: &holdfastv1.WatermarkStrategy{MaxOutOfOrdernessMs: 5000}})
}

// timed opens a stream of a client that knows of time; resume is what it has already, nil for nothing.
func (j *rawJob) timed(h *holdfastv1.Hello) *rawSlot {
	s := j.open()
	h.AcceptsTime = true
	s.send(up(h))
	return s
}

func (s *rawSlot) tells(last bool, splits ...*holdfastv1.SplitTime) {
	s.send(up(&holdfastv1.SourceTimes{FencingToken: s.assign.FencingToken, Splits: splits, Last: last}))
}

// wantsTime waits for a watermark, which has to be that one, and passes it on.
func (s *rawSlot) wantsTime(ms int64) {
	s.job.t.Helper()
	m := s.await("a watermark", func(m *holdfastv1.HostMessage) bool { return m.GetWatermark() != nil }).GetWatermark()
	if m.TimeMs != ms {
		s.job.t.Fatalf("time is %d, not %d", m.TimeMs, ms)
	}
	s.send(up(&holdfastv1.WatermarkPassed{FencingToken: m.FencingToken, TimeMs: m.TimeMs, Idle: m.Idle}))
}

// EventTime tells a source how far time has come, on one stream and on the next one of the same attempt.
func EventTime(t *testing.T, c *harness.Cluster) {
	j := timedJob(t, c)
	old := j.open()
	old.send(up(j.hello()))
	expectFailure(t, "a client without event time", old.End(harness.Patience()),
		unsupported("the job uses event time, but the client does not set Hello.accepts_time (protocol 15.1)"))
	h := j.hello()
	s := j.timed(h)
	s.await("an assignment", func(m *holdfastv1.HostMessage) bool { return s.take(m) })
	if !s.assign.EventTime {
		t.Fatal("Assign.event_time is not set")
	}
	s.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(20_000))})
	s.wantsTime(14_999)
	s.Break()

	h.Resume = &holdfastv1.ResumeAttempt{Attempt: s.assign.Attempt}
	next := j.timed(h)
	next.assign = s.assign
	next.assign.FencingToken = next.await("the attempt", func(m *holdfastv1.HostMessage) bool { return m.GetResume() != nil }).GetResume().FencingToken
	next.send(up(&holdfastv1.WatermarkPassed{FencingToken: next.assign.FencingToken, TimeMs: 14_999}))
	next.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(20_000))})
	next.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(20_500))})
	next.wantsTime(15_499)
	next.tells(true)
	next.wantsTime(math.MaxInt64)
	mustCancel(t, c, j.id)
}

// BadTimes sends frames that break section 15 of the protocol.
func BadTimes(t *testing.T, c *harness.Cluster) {
	for name, bad := range map[string]struct {
		send func(s *rawSlot)
		want failure
	}{
		"an unknown split": {
			func(s *rawSlot) { s.tells(false, &holdfastv1.SplitTime{Split: 7}) },
			violates("15.2", "SourceTimes: split 7, but the subtask has 1, numbered from 0"),
		},
		"a watermark that nobody told": {
			func(s *rawSlot) {
				s.send(up(&holdfastv1.WatermarkPassed{FencingToken: s.assign.FencingToken, TimeMs: 7}))
			},
			violates("15.3", "WatermarkPassed: time 7 (idle: false), but none is to be passed on; pass each Watermark on once, unchanged and in order"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			j := timedJob(t, c)
			s := j.timed(j.hello())
			s.await("an assignment", func(m *holdfastv1.HostMessage) bool { return s.take(m) })
			bad.send(s)
			expectFailure(t, name, s.End(harness.Patience()), bad.want)
			mustCancel(t, c, j.id)
		})
	}
}

// EventTimeContinues ends an attempt behind a checkpoint, and the job with a savepoint: time continues as of the cut.
func EventTimeContinues(t *testing.T, c *harness.Cluster, backend string) {
	cfg := harness.FlusherConfig{CheckpointMs: 3_600_000, StateBackend: backend, Watermarks: &holdfastv1.WatermarkStrategy{MaxOutOfOrdernessMs: 5000}}
	if backend != "memory" {
		cfg.Directory = c.CheckpointDir("time-" + backend)
	}
	j := newRawJob(t, c.For(t), c.Followers()[0], cfg)
	s := j.timed(j.hello())
	s.keepAlive()
	assigned := func(m *holdfastv1.HostMessage) bool { return s.take(m) }
	s.await("an assignment", assigned)
	s.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(20_000))})
	s.wantsTime(14_999)
	go func() { _, _ = c.Trigger(j.id, harness.RandomName("trigger")) }()
	s.cuts(func() { s.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(90_000))}) })
	s.await("the end of the checkpoint", func(m *holdfastv1.HostMessage) bool { return m.GetCheckpointComplete() != nil })
	s.send(up(&holdfastv1.Failed{FencingToken: s.assign.FencingToken, FailureClass: holdfastv1.FailureClass_FAILURE_CLASS_USER, Error: &holdfastv1.Error{Message: "on purpose"}}))
	s.await("another assignment", assigned)
	s.wantsTime(14_999)
	s.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(19_000))}, &holdfastv1.SplitTime{AtEnd: true})
	s.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(21_000))})
	s.wantsTime(15_999)

	path := make(chan string)
	go func() { path <- c.StopWithSavepoint(j.id, c.CheckpointDir("time-savepoints"), false) }()
	s.cuts(func() {})
	next := &rawJob{t: t, c: j.c, node: j.node, config: j.config}
	next.config.Job = harness.RandomName("raw")
	id, err := c.SubmitFrom(next.config.Spec(), &holdfastv1.RestoreFrom{Path: <-path})
	if err != nil {
		t.Fatal(err)
	}
	next.id = id
	s = next.timed(next.hello())
	s.keepAlive()
	s.await("an assignment of the next job", assigned)
	s.wantsTime(15_999)
	mustCancel(t, c, next.id)
}

// cuts answers the next barrier. after is called between the cut and CheckpointReady.
func (s *rawSlot) cuts(after func()) {
	s.job.t.Helper()
	n := s.await("a barrier", func(m *holdfastv1.HostMessage) bool { return m.GetBarrier() != nil }).GetBarrier().CheckpointId
	s.send(up(&holdfastv1.BarrierPassed{FencingToken: s.assign.FencingToken, CheckpointId: n}))
	after()
	s.send(up(&holdfastv1.CheckpointReady{FencingToken: s.assign.FencingToken, Seq: 1, CheckpointId: n, Positions: []*holdfastv1.Position{{Topic: "t", NextOffset: 7, LeaderEpoch: -1}}}))
}

// EventTimeAfterAFailedDrain brings time to its end for a savepoint that fails: the job goes on from the checkpoint before.
func EventTimeAfterAFailedDrain(t *testing.T, c *harness.Cluster) {
	j := timedJob(t, c)
	s := j.timed(j.hello())
	s.keepAlive()
	assigned := func(m *holdfastv1.HostMessage) bool { return s.take(m) }
	s.await("an assignment", assigned)
	s.tells(false, &holdfastv1.SplitTime{MaxTimestampMs: new(int64(20_000))})
	s.wantsTime(14_999)
	go func() { _, _ = c.Trigger(j.id, harness.RandomName("trigger")) }()
	s.cuts(func() {})
	s.await("the end of the checkpoint", func(m *holdfastv1.HostMessage) bool { return m.GetCheckpointComplete() != nil })
	stopped := make(chan error)
	go func() { stopped <- c.TryDrain(j.id, c.CheckpointDir("time-drained")) }()
	n := s.await("the barrier that drains", func(m *holdfastv1.HostMessage) bool { return m.GetBarrier() != nil }).GetBarrier().CheckpointId
	s.tells(true)
	s.wantsTime(math.MaxInt64)
	s.send(up(&holdfastv1.BarrierPassed{FencingToken: s.assign.FencingToken, CheckpointId: n}))
	s.send(up(&holdfastv1.CheckpointReady{
		FencingToken: s.assign.FencingToken, Seq: 2, CheckpointId: n, Positions: []*holdfastv1.Position{{Topic: "t", NextOffset: 7, LeaderEpoch: -1}},
		Declined: &holdfastv1.Error{Reason: holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, Message: "on purpose"},
	}))
	if err := <-stopped; err == nil {
		t.Error("the savepoint did not fail")
	}
	s.await("another assignment", assigned)
	s.wantsTime(14_999)
	mustCancel(t, c, j.id)
}
