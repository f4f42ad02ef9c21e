package coordinator

import (
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const jobStateReason = holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE

// A process that went away took the end of the pending checkpoint with it: nobody is to wait for that.
func TestSavepoint_WhereNoProcessIs(t *testing.T) {
	l := newLog(t)
	s, tok := l.running(counterSpec("count"))
	n := l.must(begin("job")).CheckpointId
	l.must(ready(s, tok, 1, n, 150))
	pending := l.must(begin("job")).CheckpointId
	l.must(lose(s, tok))
	if got := l.must(savepoint("file:///sp", goOn, false)).CheckpointId; got != n {
		t.Fatalf("a savepoint of checkpoint %d, want %d", got, n)
	}
	l.outcome(pending, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED)
	l.must(exported(n, true, "file:///sp/1", nil))
	l.must(savepoint("file:///sp", halt, false))
	l.must(exported(n, true, "file:///sp/2", nil))
	l.status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

// What others have acknowledged completes without the process that is gone, if that had acknowledged too.
func TestSavepoint_WaitsForACheckpointThatCanComplete(t *testing.T) {
	l, tok := onHosts(t, nil)
	n := l.must(begin("job")).CheckpointId
	l.must(ackOnHost(hostAck(1, tok, n, 0, oneFile(tok)(n, 1)...)))
	l.must(lose(1, tok))
	l.refused(savepoint("file:///sp", goOn, false), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_PENDING)
	l.must(ackOnHost(hostAck(2, tok, n, 0, oneFile(tok)(n, 2)...)))
	if got := l.must(savepoint("file:///sp", goOn, false)).CheckpointId; got != n {
		t.Fatalf("a savepoint of checkpoint %d, want %d", got, n)
	}
}

// Before its first checkpoint a job has the state that it began from, and that is not deleted any more.
func TestSavepoint_BeforeTheFirstCheckpointOfARestoredJob(t *testing.T) {
	for _, then := range []holdfastv1.BarrierThen{goOn, halt} {
		l := newLog(t)
		l.must(submitFrom(counterSpec("count"), "job", holdfastv1.ClaimMode_CLAIM_MODE_CLAIM, nil))
		n := l.must(savepoint("file:///other", then, true)).CheckpointId
		c := l.outcome(n, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED)
		if op, _ := OperationOf(c); c.SavepointPath != savedAt || op != holdfastv1.OperationStatus_OPERATION_STATUS_COMPLETED {
			t.Fatalf("savepoint: %v", c)
		}
		if then == goOn {
			l.status(holdfastv1.JobStatus_JOB_STATUS_CREATED)
			l.must(cancel("job"))
		}
		l.status(holdfastv1.JobStatus_JOB_STATUS_CANCELED)
		if d := l.m.Deletions(); len(d) != 0 {
			t.Fatalf("what the savepoint has is deleted: %+v", d)
		}
	}
}

// Without checkpoints a savepoint has the state as it is and the positions of its cut, and leaves nothing behind.
func TestSavepoint_WithoutCheckpoints(t *testing.T) {
	l := newLog(t)
	s, tok := l.running(withoutCheckpoints(counterSpec("count")))
	l.refused(begin("job"), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINTS_DISABLED)
	l.must(flush(s, tok, 1, "a"))
	n := l.must(savepoint("file:///sp", goOn, false)).CheckpointId
	l.must(ready(s, tok, 2, n, 150))
	l.must(flush(s, tok, 3, "a"))
	snap, ok := l.m.SnapshotOf("job", n)
	if !ok || snap.Checkpoint.Acks[0].Positions[0].NextOffset != 150 || l.keyed.versions[s][n]["a"] != 1 {
		t.Fatalf("the cut: %v", snap)
	}
	l.must(exported(n, true, "file:///sp/1", nil))
	if len(l.keyed.versions[s]) != 0 {
		t.Fatal("the state of the savepoint stays in the log")
	}
	tok = l.must(assign("job", target(s, tok, "b"))).FencingToken
	l.count(s, "a", 2)
	l.offsets(s, 100) // not at the cut: records were processed since
	l.must(lose(s, tok))
	l.refused(savepoint("file:///sp", goOn, false), jobStateReason)
	l.m.clusterVersion = 3
	l.refused(savepoint("file:///sp", goOn, false), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINTS_DISABLED)
}

// A stop whose savepoint cannot be written lets the job continue from its cut, once: what follows is in no cut.
func TestStop_FailedWithoutCheckpoints(t *testing.T) {
	l := newLog(t)
	s, tok := l.running(withoutCheckpoints(counterSpec("count")))
	l.must(flush(s, tok, 1, "a"))
	n := l.must(savepoint("file:///sp", halt, false)).CheckpointId
	l.must(ready(s, tok, 2, n, 150))
	l.must(exported(n, true, "", Failure(holdfastv1.ErrorReason_ERROR_REASON_SAVEPOINT_FAILED, "full")))
	v, _ := l.m.Subtask(s)
	tok = l.must(assign("job", target(s, v.Token, "b"))).FencingToken
	l.count(s, "a", 1)
	l.offsets(s, 150)
	if a := l.m.AssignFrame(s); a.RestoredCheckpointId != 0 {
		t.Fatalf("assign: %v", a)
	}
	if rp, ok := l.m.RestorePointOf(s); !ok || rp.CheckpointID != 0 {
		t.Fatalf("restore point: %+v", rp)
	}
	l.must(assign("job", target(s, tok, "c")))
	l.offsets(s, 100)
}

// One that fails costs such a job nothing: it has no checkpoint to restart from.
func TestSavepoint_AbortedWithoutCheckpoints(t *testing.T) {
	l := newLog(t)
	l.running(withoutCheckpoints(counterSpec("count")))
	l.must(abort("job", l.must(savepoint("file:///sp", halt, false)).CheckpointId))
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

// Who waits for a savepoint is told when the process that it waits for does not come back.
func TestDriver_GivesUpACheckpointWhoseProcessIsGone(t *testing.T) {
	l := started(t)
	n := l.must(savepoint("file:///sp", goOn, false)).CheckpointId
	l.streams = map[string][]*internalv1.OperatorStream{"n1": nil}
	l.pass(2 * time.Second)
	l.outcome(n, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING)
	l.pass(2 * time.Second)
	c := l.outcome(n, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED)
	if c.Reason.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST {
		t.Fatalf("the reason is %v", c.Reason)
	}
}

func TestFilesOf_WithoutCheckpointsAreBesideTheSavepoint(t *testing.T) {
	spec := withoutCheckpoints(counterSpec("count"))
	if c := FilesOf(spec.Checkpoint, &holdfastv1.Checkpoint{SavepointDirectory: "file:///sp"}); c.Directory != "file:///sp" || c.Storage != holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM {
		t.Errorf("files are written to %v", c)
	}
	spec = counterSpec("count")
	if c := FilesOf(spec.Checkpoint, &holdfastv1.Checkpoint{SavepointDirectory: "file:///sp"}); c != spec.Checkpoint {
		t.Errorf("with checkpoints files are written to %v", c)
	}
}
