package coordinator

import (
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func beginForStop(nodes ...string) *internalv1.Command {
	c := begin("job")
	c.GetBeginCheckpoint().Trigger, c.GetBeginCheckpoint().StoppingNodeIds = holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_NODE_STOPS, nodes
	return c
}

// wideOnTwoNodes runs a region of which subtask 4 alone is on the node "stops".
func wideOnTwoNodes(l *log, version uint32) (token uint64) {
	l.m.clusterVersion = version
	l.must(submitNormalized(wideSpec(l.t), "job"))
	l.must(splits("job", 100, 100))
	targets := l.all(wideSubtasks)
	targets[3].NodeId = "stops"
	return l.must(assign("job", targets...)).FencingToken
}

func (l *log) standingStill(n uint64) (count uint64) {
	for id := uint64(1); id <= n; id++ {
		if v, _ := l.m.Subtask(id); v.Pending.Then == holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND {
			count++
		}
	}
	return count
}

func TestDrain_ARegionEndsWithTheCheckpoint(t *testing.T) {
	l := newLog(t)
	token := wideOnTwoNodes(l, 7)
	n := l.must(beginForStop("stops")).CheckpointId
	if got := l.standingStill(wideSubtasks); got != wideSubtasks {
		t.Fatalf("%d subtasks stand still at the cut", got)
	}
	for id := uint64(1); id <= wideSubtasks; id++ {
		l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		l.must(ready(id, token, 1, n, 110))
	}
	if got := l.statuses(wideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("after the checkpoint: %s", got)
	}
	l.refused(flush(3, token, 2, "k"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
	l.must(assign("job", l.all(wideSubtasks)...))
	if s, e := l.m.AssignFrame(1).Splits, l.m.byID["job"].Exceptions; s[0].GetStartOffset() != 110 || len(e) != 0 {
		t.Errorf("the source continues at %v, and failures are %v", s, e)
	}
	l.must(begin("job"))
	if got := l.standingStill(wideSubtasks); got != 0 {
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
		l := newLog(t)
		token := wideOnTwoNodes(l, c.version)
		n := l.must(beginForStop(c.node)).CheckpointId
		if c.aborted {
			l.m.byID["job"].Spec.Checkpoint.TolerableFailedCheckpoints = 1
			l.must(abort("job", n))
			n = l.must(beginForStop("other")).CheckpointId
		}
		if got := l.standingStill(wideSubtasks); got != 0 {
			t.Errorf("%s: %d subtasks stand still", name, got)
		}
		for id := uint64(1); id <= wideSubtasks; id++ {
			l.must(ready(id, token, 1, n, 110))
		}
		if got := l.statuses(wideSubtasks); got != "running running running running running" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestDrain_WhatCanBeResumedNeedsNoCheckpoint(t *testing.T) {
	l := newLog(t)
	l.m.clusterVersion = 7
	subtask, _ := l.running(counterSpec("count"))
	if v, _ := l.m.Subtask(subtask); v.LeavesAtCheckpoint {
		t.Error("its node would wait for a checkpoint")
	}
}

func TestDrain_TheLeaderBeginsAtOnceAndAssignsElsewhere(t *testing.T) {
	l := newLeader(t)
	token := wideOnTwoNodes(l.log, 7)
	j := l.m.byID["job"]
	j.Spec.Checkpoint.IntervalMs, j.Spec.Checkpoint.MinPauseMs = 3_600_000, 3_600_000
	for _, x := range l.all(wideSubtasks) {
		v, _ := l.m.Subtask(x.SubtaskId)
		l.connect(v.NodeID, v.SessionID, v.InstanceID, "")
		l.streams[v.NodeID][len(l.streams[v.NodeID])-1].AcceptsEdges = true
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
	for id, n := uint64(1), j.Pending.Id; id <= wideSubtasks; id++ {
		l.must(ready(id, token, 1, n, 110))
	}
	l.pass(time.Second)
	if got := l.statuses(wideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("while a stream is on the node that stops: %s", got)
	}
	l.streams["node"], l.streams["stops"] = append(l.streams["node"], l.streams["stops"]...), nil
	l.pass(100 * time.Millisecond)
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}
