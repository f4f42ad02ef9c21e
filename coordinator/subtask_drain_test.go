package coordinator

import (
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func beginForStop(nodes ...string) *internalv1.Command {
	c := Begin("job")
	c.GetBeginCheckpoint().Trigger, c.GetBeginCheckpoint().StoppingNodeIds = holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_NODE_STOPS, nodes
	return c
}

// WideOnTwoNodes runs a region of which subtask 4 alone is on the node "stops".
func WideOnTwoNodes(l *Log, version uint32) (token uint64) {
	l.M.clusterVersion = version
	l.Must(SubmitNormalized(WideSpec(l.T), "job"))
	l.Must(Splits("job", 100, 100))
	targets := l.All(WideSubtasks)
	targets[3].NodeId = "stops"
	return l.Must(Assign("job", targets...)).FencingToken
}

func (l *Log) standingStill(n uint64) (count uint64) {
	for id := uint64(1); id <= n; id++ {
		if v, _ := l.M.Subtask(id); v.Pending.Then == holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND {
			count++
		}
	}
	return count
}

func TestDrain_ARegionEndsWithTheCheckpoint(t *testing.T) {
	l := NewLog(t)
	token := WideOnTwoNodes(l, 7)
	n := l.Must(beginForStop("stops")).CheckpointId
	if got := l.standingStill(WideSubtasks); got != WideSubtasks {
		t.Fatalf("%d subtasks stand still at the cut", got)
	}
	for id := uint64(1); id <= WideSubtasks; id++ {
		l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		l.Must(Ready(id, token, 1, n, 110))
	}
	if got := l.Statuses(WideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("after the checkpoint: %s", got)
	}
	l.Refused(Flush(3, token, 2, "k"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
	l.Must(Assign("job", l.All(WideSubtasks)...))
	if s, e := l.M.AssignFrame(1).Splits, l.M.byID["job"].Exceptions; s[0].GetStartOffset() != 110 || len(e) != 0 {
		t.Errorf("the source continues at %v, and failures are %v", s, e)
	}
	l.Must(Begin("job"))
	if got := l.standingStill(WideSubtasks); got != 0 {
		t.Errorf("%d subtasks stand still at the next cut", got)
	}
}

func TestDrain_OthersContinue(t *testing.T) {
	for name, c := range map[string]struct {
		version uint32
		node    string
		aborted bool
	}{
		"another node stops":        {7, "other", false},
		"nodes of an older release": {6, "stops", false},
		"the checkpoint is aborted": {7, "stops", true},
	} {
		l := NewLog(t)
		token := WideOnTwoNodes(l, c.version)
		n := l.Must(beginForStop(c.node)).CheckpointId
		if c.aborted {
			l.M.byID["job"].Spec.Checkpoint.TolerableFailedCheckpoints = 1
			l.Must(Abort("job", n))
			n = l.Must(beginForStop("other")).CheckpointId
		}
		if got := l.standingStill(WideSubtasks); got != 0 {
			t.Errorf("%s: %d subtasks stand still", name, got)
		}
		for id := uint64(1); id <= WideSubtasks; id++ {
			l.Must(Ready(id, token, 1, n, 110))
		}
		if got := l.Statuses(WideSubtasks); got != "running running running running running" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestDrain_WhatCanBeResumedNeedsNoCheckpoint(t *testing.T) {
	l := NewLog(t)
	l.M.clusterVersion = 7
	subtask, _ := l.running(CounterSpec("count"))
	if v, _ := l.M.Subtask(subtask); v.LeavesAtCheckpoint {
		t.Error("its node would wait for a checkpoint")
	}
}
