package coordinator

import (
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func Savepoint(directory string, then holdfastv1.BarrierThen, cancels bool) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{
		JobId: "job", Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT, Then: then, SavepointDirectory: directory, Cancel: cancels}}}
}

const (
	GoOn = holdfastv1.BarrierThen_BARRIER_THEN_CONTINUE
	halt = holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND
)

// acks completes the pending checkpoint.
func (l *Log) acks(token, n uint64) {
	l.T.Helper()
	for s := uint64(1); s <= 2; s++ {
		l.Must(AckOnHost(HostAck(s, token, n, 0, oneFile(token)(n, s)...)))
	}
}

// A savepoint is a checkpoint that stays until its export is recorded, however many
// come after it.
func TestSavepoint_StaysUntilItIsWritten(t *testing.T) {
	l, tok := onHosts(t, nil)
	n := l.Must(Savepoint("file:///mnt/sp", GoOn, false)).CheckpointId
	if v, _ := l.M.Subtask(1); v.Pending.Kind != holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT {
		t.Fatalf("the host sees %+v", v.Pending)
	}
	l.acks(tok, n)
	for range 3 {
		l.checkpointed(tok, 0, oneFile(tok))
	}
	l.deletions("chk-2/", "chk-3/", sst(tok, 2, 1, "a"), sst(tok, 2, 2, "a"), sst(tok, 3, 1, "a"), sst(tok, 3, 2, "a"))
	var due []Export
	for _, x := range l.M.Exports() {
		if x.Savepoint {
			due = append(due, x)
		}
	}
	if len(due) != 1 || due[0].CheckpointID != n || due[0].SavepointDirectory != "file:///mnt/sp" {
		t.Fatalf("exports: %+v", due)
	}
	l.Must(exported(n, true, "file:///mnt/sp/savepoint-1", nil))
	c := l.Outcome(n, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED)
	if c.Retained || c.SavepointPath != "file:///mnt/sp/savepoint-1" {
		t.Fatalf("savepoint: %v", c)
	}
	l.Must(exported(n, true, "file:///mnt/sp/again", nil))
	if l.M.Checkpoint("job", n).SavepointPath != c.SavepointPath {
		t.Fatal("a second export counts")
	}
}

// Whoever waits for a savepoint that took longer than the history of checkpoints is told
// of it, however soon the next ones come; and they are not kept for ever.
func TestSavepoint_IsRememberedWhenItIsWritten(t *testing.T) {
	l, tok := onHosts(t, nil)
	n := l.Must(Savepoint("file:///mnt/sp", GoOn, false)).CheckpointId
	l.acks(tok, n)
	for range MaxHistory + 5 {
		l.checkpointed(tok, 0, oneFile(tok))
	}
	l.Must(exported(n, true, "file:///mnt/sp/savepoint-1", nil))
	for range MaxHistory + 5 {
		l.checkpointed(tok, 0, oneFile(tok))
	}
	if c := l.M.Checkpoint("job", n); c.GetSavepointPath() == "" {
		t.Fatalf("savepoint: %v", c)
	}
	for range MaxSavepoints {
		next := l.Must(Savepoint("file:///mnt/sp", GoOn, false)).CheckpointId
		l.acks(tok, next)
		l.Must(exported(next, true, "file:///mnt/sp/more", nil))
		for range 4 { // so that it is subsumed
			l.checkpointed(tok, 0, oneFile(tok))
		}
	}
	if c := l.M.Checkpoint("job", n); c != nil {
		t.Errorf("it is remembered behind %d others: %v", MaxSavepoints, c)
	}
}

// If only the export fails the checkpoint stands.
func TestSavepoint_FailedExportLeavesTheCheckpoint(t *testing.T) {
	l, tok := onHosts(t, nil)
	n := l.Must(Savepoint("file:///mnt/sp", GoOn, false)).CheckpointId
	l.acks(tok, n)
	l.Must(exported(n, true, "", Failure(holdfastv1.ErrorReason_ERROR_REASON_SAVEPOINT_FAILED, "full")))
	c := l.Outcome(n, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED)
	if !c.Retained || c.ExportError.GetMessage() != "full" {
		t.Fatalf("savepoint: %v", c)
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

func TestSavepoint_Refusals(t *testing.T) {
	l, tok := onHosts(t, nil)
	l.Refused(Savepoint("", GoOn, false), invalidReason)
	l.M.clusterVersion = FirstVersion // there the machine judges directories
	l.Refused(Savepoint("/x", GoOn, false), invalidReason)
	l.M.clusterVersion = 2
	l.Refused(Savepoint("file:///x", 9, false), invalidReason)
	l.Refused(&internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{JobId: "job", Then: halt}}}, invalidReason)
	l.Must(Begin("job"))
	r := l.Refused(Savepoint("file:///x", GoOn, false), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_PENDING)
	if r.Error.Outcome != holdfastv1.Outcome_OUTCOME_NOT_APPLIED {
		t.Fatalf("outcome: %v", r.Error)
	}
	l.acks(tok, 1)
	l.Must(Savepoint("file:///x", GoOn, false))
	d, _ := onHosts(t, func(s *holdfastv1.JobSpec) { s.Checkpoint.SavepointDirectory = "s3://b" })
	n := d.Must(Savepoint("", GoOn, false)).CheckpointId
	if got := d.M.Checkpoint("job", n).SavepointDirectory; got != "s3://b" {
		t.Fatalf("the job's own directory: %q", got)
	}
}

// Stop: nothing is processed behind the cut, and the job ends with what was asked
// for once the savepoint is written.
func TestStop_EndsWithTheSavepoint(t *testing.T) {
	for _, c := range []struct {
		cancels bool
		want    holdfastv1.JobStatus
	}{{false, holdfastv1.JobStatus_JOB_STATUS_FINISHED}, {true, holdfastv1.JobStatus_JOB_STATUS_CANCELED}} {
		l, tok := onHosts(t, nil)
		n := l.Must(Savepoint("file:///mnt/sp", halt, c.cancels)).CheckpointId
		l.acks(tok, n)
		l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		l.Refused(Begin("job"), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
		l.Must(Lose(1, tok))
		l.Refused(Assign("job", targetOn(1, tok, "c", "node", "inc")), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
		l.Must(exported(n, true, "file:///mnt/sp/savepoint-1", nil))
		l.Status(c.want)
		l.Must(dropState("job"))
		l.deletions("everything")
		if got := l.M.Checkpoint("job", n).SavepointPath; got == "" {
			t.Fatal("the savepoint is forgotten")
		}
	}
}

// A stop that fails lets the job go on: from the cut if it was completed.
func TestStop_Failed(t *testing.T) {
	l, tok := onHosts(t, nil)
	n := l.Must(Savepoint("file:///mnt/sp", halt, true)).CheckpointId
	l.Must(Abort("job", n))
	l.Must(Lose(1, tok))
	tok = l.Must(Assign("job", targetOn(1, tok, "c", "node", "inc"), targetOn(2, tok, "d", "node", "inc"))).FencingToken
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)

	n = l.Must(Savepoint("file:///mnt/sp", halt, false)).CheckpointId
	l.acks(tok, n)
	l.Must(exported(n, true, "", Failure(holdfastv1.ErrorReason_ERROR_REASON_SAVEPOINT_FAILED, "full")))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
	v, _ := l.M.Subtask(1)
	w, _ := l.M.Subtask(2)
	l.Refused(AckOnHost(HostAck(1, tok, n, 0)), fencedReason)
	l.Must(Assign("job", targetOn(1, v.Token, "e", "node", "inc"), targetOn(2, w.Token, "f", "node", "inc")))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if r, ok := l.M.RestorePointOf(1); !ok || r.CheckpointID != n || len(r.Handles) != 1 || r.Token != tok {
		t.Fatalf("restore point: %+v", r)
	}
}

// A job may end before its savepoint is written: what that needs stays.
func TestSavepoint_OutlivesItsJob(t *testing.T) {
	l, tok := onHosts(t, nil)
	n := l.Must(Savepoint("file:///mnt/sp", GoOn, false)).CheckpointId
	l.acks(tok, n)
	l.Must(Cancel("job"))
	l.deletions()
	if _, ok := l.M.SnapshotOf("job", n); !ok || len(l.M.Exports()) != 1 {
		t.Fatalf("exports: %v", l.M.Exports())
	}
	l.Must(exported(n, true, "file:///mnt/sp/savepoint-1", nil))
	l.deletions("everything")

	m := NewLog(t)
	s, tok := m.running(CounterSpec("count"))
	n = m.Must(Savepoint("file:///mnt/sp", GoOn, false)).CheckpointId
	m.Must(Ready(s, tok, 1, n, 101))
	m.Must(Finish(s, tok, 2, 110))
	m.Status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
	if _, ok := m.Keyed.Versions[s][n]; !ok {
		t.Fatal("the version is gone before it is written")
	}
	m.Must(exported(n, true, "p", nil))
	m.Must(dropState("job"))
	if len(m.Keyed.live) != 0 {
		t.Fatal("the state stays in the log")
	}
}

// Savepoints that wait to be written each keep a checkpoint, so they are bounded.
func TestSavepoint_Bound(t *testing.T) {
	l, tok := onHosts(t, nil)
	for range MaxSavepoints {
		l.acks(tok, l.Must(Savepoint("file:///mnt/sp", GoOn, false)).CheckpointId)
	}
	r := l.Refused(Savepoint("file:///mnt/sp", GoOn, false), holdfastv1.ErrorReason_ERROR_REASON_OVERLOADED)
	if r.Error.Outcome != holdfastv1.Outcome_OUTCOME_NOT_APPLIED {
		t.Fatalf("outcome: %v", r.Error)
	}
	l.checkpointed(tok, 0, oneFile(tok))
	l.Must(exported(1, true, "p", nil))
	l.Must(Savepoint("file:///mnt/sp", GoOn, false))
}

// A job that is suspended or fails again and again can leave too: its newest completed checkpoint is its state.
func TestSavepoint_OfAJobThatDoesNotRun(t *testing.T) {
	for _, c := range []struct {
		reason holdfastv1.ErrorReason
		want   holdfastv1.JobStatus
	}{
		{holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED},
		{holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, holdfastv1.JobStatus_JOB_STATUS_RESTARTING},
	} {
		l := NewLog(t)
		s, tok := l.running(CounterSpec("count"))
		fail := func(tok uint64) {
			l.Must(&internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{SubtaskId: s, FencingToken: tok, Error: Failure(c.reason, "no")}}})
			l.Status(c.want)
		}
		n := l.Must(Begin("job")).CheckpointId
		l.Must(Ready(s, tok, 1, n, 150))
		fail(tok)
		for _, path := range []string{"file:///sp/1", "file:///sp/2"} {
			if got := l.Must(Savepoint("file:///sp", GoOn, false)).CheckpointId; got != n {
				t.Fatalf("a savepoint of checkpoint %d, want %d", got, n)
			}
			l.Refused(Savepoint("file:///other", GoOn, false), holdfastv1.ErrorReason_ERROR_REASON_OVERLOADED)
			l.Must(exported(n, true, path, nil))
		}
		l.Must(Savepoint("file:///other", halt, true))
		l.Status(c.want)
		l.Must(exported(n, true, "file:///other/1", nil))
		l.Status(holdfastv1.JobStatus_JOB_STATUS_CANCELED)
		if path, earlier, known := l.M.SavepointOutcome("job", n); path != "file:///other/1" || len(earlier) != 2 || !known {
			t.Fatalf("the savepoint is %s, and before that there were %v", path, earlier)
		}
	}
}

func TestSavepoint_NeedsACheckpoint(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	e := Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, "no")
	l.Must(&internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{SubtaskId: s, FencingToken: tok, Error: e}}})
	l.Refused(Savepoint("file:///sp", GoOn, false), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
}
