package coordinator

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const jobStateReason = holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE

// A process that went away took the end of the pending checkpoint with it: nobody is to wait for that.
func TestSavepoint_WhereNoProcessIs(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	n := l.Must(Begin("job")).CheckpointId
	l.Must(Ready(s, tok, 1, n, 150))
	pending := l.Must(Begin("job")).CheckpointId
	l.Must(Lose(s, tok))
	if got := l.Must(Savepoint("file:///sp", GoOn, false)).CheckpointId; got != n {
		t.Fatalf("a savepoint of checkpoint %d, want %d", got, n)
	}
	l.Outcome(pending, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED)
	l.Must(exported(n, true, "file:///sp/1", nil))
	l.Must(Savepoint("file:///sp", halt, false))
	l.Must(exported(n, true, "file:///sp/2", nil))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

// What others have acknowledged completes without the process that is gone, if that had acknowledged too.
func TestSavepoint_WaitsForACheckpointThatCanComplete(t *testing.T) {
	l, tok := onHosts(t, nil)
	n := l.Must(Begin("job")).CheckpointId
	l.Must(AckOnHost(HostAck(1, tok, n, 0, oneFile(tok)(n, 1)...)))
	l.Must(Lose(1, tok))
	l.Refused(Savepoint("file:///sp", GoOn, false), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_PENDING)
	l.Must(AckOnHost(HostAck(2, tok, n, 0, oneFile(tok)(n, 2)...)))
	if got := l.Must(Savepoint("file:///sp", GoOn, false)).CheckpointId; got != n {
		t.Fatalf("a savepoint of checkpoint %d, want %d", got, n)
	}
}

// Before its first checkpoint a job has the state that it began from, and that is not deleted any more.
func TestSavepoint_BeforeTheFirstCheckpointOfARestoredJob(t *testing.T) {
	for _, then := range []holdfastv1.BarrierThen{GoOn, halt} {
		l := NewLog(t)
		l.Must(submitFrom(CounterSpec("count"), "job", holdfastv1.ClaimMode_CLAIM_MODE_CLAIM, nil))
		n := l.Must(Savepoint("file:///other", then, true)).CheckpointId
		c := l.Outcome(n, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED)
		if op, _ := OperationOf(c); c.SavepointPath != savedAt || op != holdfastv1.OperationStatus_OPERATION_STATUS_COMPLETED {
			t.Fatalf("savepoint: %v", c)
		}
		if then == GoOn {
			l.Status(holdfastv1.JobStatus_JOB_STATUS_CREATED)
			l.Must(Cancel("job"))
		}
		l.Status(holdfastv1.JobStatus_JOB_STATUS_CANCELED)
		if d := l.M.Deletions(); len(d) != 0 {
			t.Fatalf("what the savepoint has is deleted: %+v", d)
		}
	}
}

// Without checkpoints a savepoint has the state as it is and the positions of its cut, and leaves nothing behind.
func TestSavepoint_WithoutCheckpoints(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(WithoutCheckpoints(CounterSpec("count")))
	l.Refused(Begin("job"), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINTS_DISABLED)
	l.Must(Flush(s, tok, 1, "a"))
	n := l.Must(Savepoint("file:///sp", GoOn, false)).CheckpointId
	l.Must(Ready(s, tok, 2, n, 150))
	l.Must(Flush(s, tok, 3, "a"))
	snap, ok := l.M.SnapshotOf("job", n)
	if !ok || snap.Checkpoint.Acks[0].Positions[0].NextOffset != 150 || l.Keyed.Versions[s][n]["a"] != 1 {
		t.Fatalf("the cut: %v", snap)
	}
	l.Must(exported(n, true, "file:///sp/1", nil))
	if len(l.Keyed.Versions[s]) != 0 {
		t.Fatal("the state of the savepoint stays in the log")
	}
	tok = l.Must(Assign("job", Target(s, tok, "b"))).FencingToken
	l.count(s, "a", 2)
	l.Offsets(s, 100) // not at the cut: records were processed since
	l.Must(Lose(s, tok))
	l.Refused(Savepoint("file:///sp", GoOn, false), jobStateReason)
	l.M.clusterVersion = 3
	l.Refused(Savepoint("file:///sp", GoOn, false), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINTS_DISABLED)
}

// A stop whose savepoint cannot be written lets the job continue from its cut, once: what follows is in no cut.
func TestStop_FailedWithoutCheckpoints(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(WithoutCheckpoints(CounterSpec("count")))
	l.Must(Flush(s, tok, 1, "a"))
	n := l.Must(Savepoint("file:///sp", halt, false)).CheckpointId
	l.Must(Ready(s, tok, 2, n, 150))
	l.Must(exported(n, true, "", Failure(holdfastv1.ErrorReason_ERROR_REASON_SAVEPOINT_FAILED, "full")))
	v, _ := l.M.Subtask(s)
	tok = l.Must(Assign("job", Target(s, v.Token, "b"))).FencingToken
	l.count(s, "a", 1)
	l.Offsets(s, 150)
	if a := l.M.AssignFrame(s); a.RestoredCheckpointId != 0 {
		t.Fatalf("assign: %v", a)
	}
	if rp, ok := l.M.RestorePointOf(s); !ok || rp.CheckpointID != 0 {
		t.Fatalf("restore point: %+v", rp)
	}
	l.Must(Assign("job", Target(s, tok, "c")))
	l.Offsets(s, 100)
}

// One that fails costs such a job nothing: it has no checkpoint to restart from.
func TestSavepoint_AbortedWithoutCheckpoints(t *testing.T) {
	l := NewLog(t)
	l.running(WithoutCheckpoints(CounterSpec("count")))
	l.Must(Abort("job", l.Must(Savepoint("file:///sp", halt, false)).CheckpointId))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

func TestFilesOf_WithoutCheckpointsAreBesideTheSavepoint(t *testing.T) {
	spec := WithoutCheckpoints(CounterSpec("count"))
	if c := FilesOf(spec.Checkpoint, &holdfastv1.Checkpoint{SavepointDirectory: "file:///sp"}); c.Directory != "file:///sp" || c.Storage != holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM {
		t.Errorf("files are written to %v", c)
	}
	spec = CounterSpec("count")
	if c := FilesOf(spec.Checkpoint, &holdfastv1.Checkpoint{SavepointDirectory: "file:///sp"}); c != spec.Checkpoint {
		t.Errorf("with checkpoints files are written to %v", c)
	}
}
