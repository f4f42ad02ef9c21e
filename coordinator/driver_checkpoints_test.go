package coordinator_test

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestDrain_TheLeaderBeginsAtOnceAndAssignsElsewhere(t *testing.T) {
	l := newLeader(t)
	token := coordinator.WideOnTwoNodes(l.Log, 7)
	j := l.M.JobRecord("job")
	j.Spec.Checkpoint.IntervalMs, j.Spec.Checkpoint.MinPauseMs = 3_600_000, 3_600_000
	for _, x := range l.All(coordinator.WideSubtasks) {
		v, _ := l.M.Subtask(x.SubtaskId)
		l.connect(v.NodeID, v.SessionID, v.InstanceID, "")
	}
	l.pass(2 * time.Second)
	if j.Pending != nil {
		t.Fatal("a checkpoint began before its time")
	}
	l.draining = "stops"
	l.pass(100 * time.Millisecond)
	if j.Pending.GetTrigger() != holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_NODE_STOPS {
		t.Fatalf("pending is %v", j.Pending)
	}
	for id, n := uint64(1), j.Pending.Id; id <= coordinator.WideSubtasks; id++ {
		l.Must(coordinator.Ready(id, token, 1, n, 110))
	}
	l.pass(time.Second)
	if got := l.Statuses(coordinator.WideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("while a stream is on the node that stops: %s", got)
	}
	l.streams["node"], l.streams["stops"] = append(l.streams["node"], l.streams["stops"]...), nil
	l.pass(100 * time.Millisecond)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

// Who waits for a savepoint is told when the process that it waits for does not come back.
func TestDriver_GivesUpACheckpointWhoseProcessIsGone(t *testing.T) {
	l := started(t)
	n := l.Must(coordinator.Savepoint("file:///sp", coordinator.GoOn, false)).CheckpointId
	l.streams = map[string][]*internalv1.OperatorStream{"n1": nil}
	l.pass(2 * time.Second)
	l.Outcome(n, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING)
	l.pass(2 * time.Second)
	c := l.Outcome(n, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED)
	if c.Reason.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST {
		t.Fatalf("the reason is %v", c.Reason)
	}
}

func TestDriver_GoesOnWithoutAProcess(t *testing.T) {
	l := coordinator.NewLog(t)
	token := l.TwoRunning(coordinator.CounterSpec("count"))
	n := l.Must(coordinator.BeginPeriodic("job")).CheckpointId
	l.Must(coordinator.Ready(1, token, 1, n, 1))
	l.Must(coordinator.Ready(2, token, 1, n, 1))
	l.Must(coordinator.Lose(2, token))
	l.SetVersion(6)
	d := driver.New(driver.DefaultConfig(), time.Unix(0, 0))
	for second := range 20 {
		now := time.Unix(int64(second), 0)
		d.Observe(now, &internalv1.ReportStreamsRequest{NodeId: "node", Streams: []*internalv1.OperatorStream{{JobId: "job", SessionId: "a"}}})
		if c := due(d, now, l.M.View, (*internalv1.Command).GetBeginCheckpoint); (c != nil) != (second >= 15) {
			t.Fatalf("after %d s without a process the driver proposes %v", second, c)
		}
	}
}

func TestDriver_ARestingJobTakesFewerCheckpoints(t *testing.T) {
	for name, wakes := range map[string]bool{"work comes": true, "time passes": false} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t)
			spec := coordinator.CounterSpec("count")
			spec.Checkpoint.IntervalMs = 10_000
			l.Must(coordinator.Submit(spec, "", "job"))
			l.Must(coordinator.Splits("job", 0))
			l.connect("n1", "s1", "i1", "p1")
			l.pass(time.Second)
			l.streams["n1"][0].RestingToken = l.on("s1").Token
			l.pass(20 * time.Second)
			l.triggered(0)
			if !l.d.Rests(l.now, l.M.View) {
				t.Fatal("the driver does not rest with its only job")
			}
			if wakes {
				l.streams["n1"][0].RestingToken = 0
			} else {
				l.pass(10 * time.Second)
			}
			l.pass(time.Second)
			l.triggered(1)
			if wakes && l.d.Rests(l.now, l.M.View) {
				t.Fatal("the driver rests while its job works")
			}
		})
	}
}
