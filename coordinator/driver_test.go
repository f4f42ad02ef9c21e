package coordinator_test

import (
	"math"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// leader plays a driver over a machine: commands that are due are applied.
type leader struct {
	*coordinator.Log
	d       *driver.Driver
	now     time.Time
	streams map[string][]*internalv1.OperatorStream
	exited  []string
	stopped []string
	inHand  []*internalv1.RecordInHand
	silent  map[string]bool
	// draining is a node that stops.
	draining string
	// applied, where it is set, is called after each command of the driver.
	applied func()
	// incarnations are those of the processes that report.
	incarnations map[string]string
	// amend, where it is set, changes each report.
	amend func(*internalv1.ReportStreamsRequest)
}

func newLeader(t testing.TB) *leader {
	t.Helper()
	l := &leader{Log: coordinator.NewLog(t), now: time.Unix(1000, 0), streams: map[string][]*internalv1.OperatorStream{}, silent: map[string]bool{}}
	l.d = driver.New(driver.DefaultConfig(), l.now)
	return l
}

func (l *leader) connect(node, session, instance, process string) {
	l.streams[node] = append(l.streams[node], &internalv1.OperatorStream{
		SessionId: session, JobId: "job", OperatorUids: []string{"source", "counter"}, InstanceId: instance, ProcessId: process})
}

// pass lets time go by in small steps, with reports and commands on the way.
func (l *leader) pass(d time.Duration) {
	l.T.Helper()
	for end := l.now.Add(d); l.now.Before(end); {
		l.now = l.now.Add(100 * time.Millisecond)
		for node, streams := range l.streams {
			if !l.silent[node] {
				r := &internalv1.ReportStreamsRequest{NodeId: node, Incarnation: l.incarnations[node], Streams: streams, ExitedProcessIds: l.exited, StoppedSessionIds: l.stopped, InHand: l.inHand, Draining: node == l.draining}
				if l.amend != nil {
					l.amend(r)
				}
				l.d.Observe(l.now, r)
			}
		}
		for i := 0; ; i++ {
			cmds := l.d.Step(l.now, l.M.View)
			if len(cmds) == 0 {
				break
			}
			if i > 10 {
				l.T.Fatalf("the driver does not come to rest: %v", cmds)
			}
			for _, c := range cmds {
				l.Do(c)
				if l.applied != nil {
					l.applied()
				}
			}
		}
	}
}

// due returns the commands of one kind that the driver proposes.
func due[T any](d *driver.Driver, now time.Time, view *coordinator.View, kind func(*internalv1.Command) *T) (out []*internalv1.Command) {
	for _, c := range d.Step(now, view) {
		if kind(c) != nil {
			out = append(out, c)
		}
	}
	return out
}

func (l *leader) session(want string) coordinator.SubtaskView {
	l.T.Helper()
	v, ok := l.M.Subtask(1)
	if !ok || v.SessionID != want {
		l.T.Fatalf("the subtask is on %q, want %q (status %v)", v.SessionID, want, v.Status)
	}
	return v
}

func TestDriver_WaitsForSplitsAndSlots(t *testing.T) {
	l := newLeader(t)
	l.Must(coordinator.Submit(coordinator.CounterSpec("count"), "", "job"))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(time.Second)
	l.session("")
	l.Must(coordinator.Splits("job", 0))
	l.pass(time.Second)
	l.session("s1")
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

func TestDriver_FirstAssignmentNeedsASlotForEach(t *testing.T) {
	l := newLeader(t)
	l.Must(coordinator.Submit(coordinator.CoPartitioned(coordinator.CounterSpec("count"), 2), "", "job"))
	l.Must(coordinator.Splits("job", 0, 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(time.Second)
	l.session("")
	l.connect("n2", "s2", "i2", "p2")
	l.pass(time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

func started(t *testing.T) *leader {
	t.Helper()
	l := newLeader(t)
	l.Must(coordinator.Submit(coordinator.CounterSpec("count"), "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(200 * time.Millisecond)
	l.session("s1")
	l.connect("n2", "s2", "i2", "p2")
	return l
}

func TestDriver_EndedStreamHasASecondToComeBack(t *testing.T) {
	l := started(t)
	l.streams["n1"] = nil
	l.pass(800 * time.Millisecond)
	l.session("s1")
	l.pass(500 * time.Millisecond)
	l.session("s2")
}

// Whoever closes a stream unasked was asked to stop: that is told from a loss.
func TestDriver_ClosedStreamIsNoCrash(t *testing.T) {
	for name, stopped := range map[string][]string{"closed": {"s1"}, "broken": nil} {
		l := started(t)
		l.streams["n1"], l.stopped = nil, stopped
		l.pass(1500 * time.Millisecond)
		e := l.M.Describe("job").Exceptions
		if len(e) != 1 || (e[0].Error.Metadata["stopped"] == "true") != (stopped != nil) {
			t.Errorf("%s: the exceptions are %v", name, e)
		}
	}
}

func TestDriver_SilentHostHasTheSessionTimeout(t *testing.T) {
	l := started(t)
	l.silent["n1"] = true
	l.pass(14 * time.Second)
	l.session("s1")
	l.pass(2 * time.Second)
	l.session("s2")
}

func TestDriver_ExitedProcessIsReplacedAtOnce(t *testing.T) {
	l := started(t)
	l.exited = []string{"p1"}
	l.pass(200 * time.Millisecond)
	l.session("s2")
}

func TestDriver_NewLeaderGrantsTheSessionTimeout(t *testing.T) {
	l := started(t)
	l.silent["n1"] = true
	l.pass(10 * time.Second)
	l.d = driver.New(driver.DefaultConfig(), l.now)
	l.pass(10 * time.Second)
	l.session("s1")
	l.pass(6 * time.Second)
	l.session("s2")
}

func TestDriver_LossWaitsForASlotAndCostsNoAttempt(t *testing.T) {
	l := started(t)
	l.streams["n1"], l.streams["n2"] = nil, nil
	l.pass(5 * time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
	l.connect("n1", "s3", "i3", "p3")
	l.pass(200 * time.Millisecond)
	l.session("s3")
	if a := l.M.JobRecord("job").Restart.Attempts; a != 0 {
		t.Fatalf("a loss counted %d against the restart strategy", a)
	}
}

func TestDriver_FailureWaitsForTheBackoff(t *testing.T) {
	l := started(t)
	v := l.session("s1")
	l.Must(coordinator.Fail(1, v.Token, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, l.now.UnixMilli()))
	l.pass(900 * time.Millisecond)
	l.session("")
	l.pass(400 * time.Millisecond)
	if v, _ := l.M.Subtask(1); v.SessionID == "" {
		t.Fatal("the subtask was not restarted after its backoff")
	}
}

// A wall clock that is wrong, on the host that reported the failure, neither
// prolongs nor shortens a backoff.
func TestDriver_BackoffSurvivesClockJump(t *testing.T) {
	for _, ahead := range []time.Duration{time.Hour, -time.Hour, 0} {
		l := started(t)
		v := l.session("s1")
		l.Must(coordinator.Fail(1, v.Token, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, l.now.Add(ahead).UnixMilli()))
		l.pass(800 * time.Millisecond)
		if v, _ := l.M.Subtask(1); v.SessionID != "" {
			t.Errorf("%s ahead: the subtask was restarted before its backoff of a second was over", ahead)
		}
		l.pass(700 * time.Millisecond)
		if v, _ := l.M.Subtask(1); v.SessionID == "" {
			t.Errorf("%s ahead: the backoff followed the wall clock", ahead)
		}
	}
}

func TestDriver_CheckpointsAtTheIntervalAndExpires(t *testing.T) {
	l := newLeader(t)
	spec := coordinator.CounterSpec("count")
	spec.Checkpoint.TimeoutMs = 3000
	l.Must(coordinator.Submit(spec, "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(1300 * time.Millisecond)
	v := l.session("s1")
	if v.Pending == nil || v.Pending.ID != 1 {
		t.Fatalf("pending: %v", v.Pending)
	}
	l.Must(coordinator.Ready(1, v.Token, 1, 1, 5))
	l.pass(1100 * time.Millisecond)
	v = l.session("s1")
	if v.Pending == nil || v.Pending.ID != 2 || v.Pending.Base != 1 || v.LatestCompleted != 1 {
		t.Fatalf("second checkpoint: %+v", v)
	}
	l.pass(3500 * time.Millisecond)
	if v = l.session("s1"); v.LastAborted != 2 {
		t.Fatalf("checkpoint 2 did not expire: %+v", v)
	}
}

func TestDriver_RestsWhileSuspended(t *testing.T) {
	l := started(t)
	v := l.session("s1")
	l.Do(coordinator.Flush(1, v.Token, 1, "too-large"))
	l.pass(5 * time.Second)
	l.session("")
	l.Status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
}

// A host that was out of touch comes back with the stream: its loss is taken
// back, no rollback, and checkpoints go on although nobody else stands by.
func TestDriver_StreamThatWasThereAllTheTimeGoesOn(t *testing.T) {
	l := newLeader(t)
	l.Must(coordinator.Submit(coordinator.CounterSpec("count"), "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(200 * time.Millisecond)
	token := l.session("s1").Token
	l.silent["n1"] = true
	l.pass(20 * time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
	l.silent["n1"] = false
	l.pass(2 * time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if v := l.session("s1"); v.Token != token || v.Pending == nil {
		t.Fatalf("after the host came back: %+v", v)
	}
}

// Times that mean "never" overflow nothing.
func TestDriver_LongestTimes(t *testing.T) {
	l := newLeader(t)
	spec := coordinator.CounterSpec("count")
	spec.Checkpoint.IntervalMs, spec.Checkpoint.TimeoutMs = math.MaxInt64, math.MaxUint64
	spec.RestartStrategy = coordinator.Fixed(&holdfastv1.FixedDelay{Attempts: 3, DelayMs: math.MaxUint64})
	l.Must(coordinator.Submit(spec, "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(5 * time.Second)
	if _, counts := l.M.Checkpoints("job"); counts.Triggered != 0 {
		t.Fatalf("%d checkpoints were triggered", counts.Triggered)
	}
	l.Must(coordinator.Fail(1, l.session("s1").Token, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, l.now.UnixMilli()))
	l.pass(5 * time.Second)
	l.session("")
}

// The pause counts from the end of a checkpoint, so a slow one puts the next off.
func TestDriver_MinPauseFollowsTheEnd(t *testing.T) {
	l := newLeader(t)
	spec := coordinator.CounterSpec("count")
	spec.Checkpoint.MinPauseMs = 2000
	l.Must(coordinator.Submit(spec, "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(3 * time.Second)
	v := l.session("s1")
	if v.Pending == nil {
		t.Fatal("no first checkpoint")
	}
	l.Must(coordinator.Ready(1, v.Token, 1, v.Pending.ID, 5))
	l.pass(1900 * time.Millisecond)
	if v := l.session("s1"); v.Pending != nil {
		t.Fatal("the next checkpoint began within the pause")
	}
	l.pass(400 * time.Millisecond)
	if v := l.session("s1"); v.Pending == nil {
		t.Fatal("no checkpoint after the pause")
	}
}

// A checkpoint that failed asks for no pause, as in Flink: its min-pause counts
// from the newest completed one.
func TestDriver_NoPauseAfterAFailedCheckpoint(t *testing.T) {
	l := newLeader(t)
	spec := coordinator.CounterSpec("count")
	spec.Checkpoint.MinPauseMs, spec.Checkpoint.TimeoutMs = 60_000, 500
	l.Must(coordinator.Submit(spec, "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(5 * time.Second)
	if _, c := l.M.Checkpoints("job"); c.Aborted < 2 {
		t.Fatalf("counts: %v", c)
	}
	v := l.session("s1")
	for v.Pending == nil {
		l.pass(100 * time.Millisecond)
		v = l.session("s1")
	}
	l.Must(coordinator.Ready(1, v.Token, 1, v.Pending.ID, 5))
	_, before := l.M.Checkpoints("job")
	l.pass(59 * time.Second)
	if _, c := l.M.Checkpoints("job"); c.Triggered != before.Triggered {
		t.Fatalf("the next checkpoint began within the pause: %v", c)
	}
	l.pass(3 * time.Second)
	if _, c := l.M.Checkpoints("job"); c.Triggered == before.Triggered {
		t.Fatal("no checkpoint after the pause")
	}
}

// A checkpoint that comes and goes between two looks of the leader counts for the
// pause like any other; a person's checkpoint waits for none.
func TestDriver_PauseAfterACheckpointNobodySawPending(t *testing.T) {
	l := newLeader(t)
	spec := coordinator.CounterSpec("count")
	spec.Checkpoint.MinPauseMs = 60_000
	l.Must(coordinator.Submit(spec, "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(500 * time.Millisecond)
	tok := l.session("s1").Token
	l.Must(coordinator.Ready(1, tok, 1, l.Must(coordinator.Begin("job")).CheckpointId, 5))
	l.Must(coordinator.Ready(1, tok, 2, l.Must(coordinator.Begin("job")).CheckpointId, 6))
	l.pass(10 * time.Second)
	if _, c := l.M.Checkpoints("job"); c.Triggered != 2 {
		t.Fatalf("counts: %v", c)
	}
}

// An attempt whose state was on the host of a stream that broke, and that its operator
// gave up for another stream, is not taken back though the host still shows the stream,
// whether the leader had missed the host before or not.
func TestDriver_AttemptThatWasGivenUpIsNotTakenBack(t *testing.T) {
	for _, missed := range []bool{false, true} {
		l := newLeader(t)
		l.Hosts()
		l.Must(coordinator.Submit(coordinator.OnDisk(coordinator.CounterSpec("count")), "", "job"))
		l.Must(coordinator.Splits("job", 0))
		l.incarnations = map[string]string{"node": "inc", "other": "inc2"}
		l.connect("node", "s1", "i1", "p1")
		l.pass(200 * time.Millisecond)
		v := l.session("s1")
		if missed {
			l.silent["node"] = true
			l.pass(20 * time.Second)
			l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
		} else {
			l.connect("other", "s2", "i1", "p1")
			l.pass(300 * time.Millisecond)
			l.session("s1") // a second stream alone says nothing: the report of it may be old
		}
		gone := coordinator.Lose(1, v.Token)
		gone.GetLoseSubtask().GivenUp = true
		l.Must(gone)
		if missed {
			l.connect("other", "s2", "i1", "p1")
			l.silent["node"] = false
		}
		l.pass(200 * time.Millisecond)
		if now := l.session("s2"); now.Attempt == v.Attempt {
			t.Fatalf("missed %v: the attempt goes on: %+v", missed, now)
		}
	}
}
