package coordinator

import (
	"strings"
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// defaultTimeout is the checkpoint timeout of a job that sets none.
const defaultTimeout = 10 * time.Minute

// slowJob is a job with default settings and two subtasks on rocksdb, on the nodes "node" and "other".
type slowJob struct {
	*leader
	steps uint64
}

// newSlowJob returns the job with its first checkpoint pending.
func newSlowJob(t *testing.T, version uint32) *slowJob {
	t.Helper()
	l := &slowJob{leader: newLeader(t)}
	l.m.clusterVersion = version
	l.hosts()
	l.incarnations = map[string]string{"node": "inc", "other": "inc2"}
	spec := onDisk(coPartitioned(counterSpec("count"), 2))
	spec.Checkpoint.TolerableFailedCheckpoints = 0
	l.must(submit(spec, "", "job"))
	l.must(splits("job", 0, 0))
	l.connect("node", "a", "ia", "pa")
	l.connect("other", "b", "ib", "pb")
	l.pass(2 * time.Second)
	if got := l.m.byID["job"].Spec.Checkpoint.TimeoutMs; got != uint64(defaultTimeout.Milliseconds()) {
		t.Fatalf("the default timeout is %d ms", got)
	}
	l.outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING)
	return l
}

func (l *slowJob) subtask(id uint64) subtaskState { return l.m.bySubtask[id].st }

// work lets time pass while the hosts of some subtasks report progress of the upload for a checkpoint, or of the
// restore if that is 0. The leader changes halfway.
func (l *slowJob) work(d time.Duration, checkpoint uint64, subtasks ...uint64) {
	for i := range int(d / time.Minute) {
		if i > 0 && i == int(d/time.Minute)/2 {
			l.d = NewDriver(DefaultDriverConfig(), l.now)
		}
		l.steps++
		for _, id := range subtasks {
			st := l.subtask(id)
			l.streams[st.NodeId][0].Transfer = &internalv1.StreamTransfer{FencingToken: st.FencingToken, Steps: l.steps,
				Transfer: &holdfastv1.StateTransfer{UploadCheckpointId: checkpoint, Bytes: l.steps, ElapsedMs: l.steps * 60_000}}
		}
		l.pass(time.Minute)
	}
}

func (l *slowJob) ack(checkpoint uint64, subtasks ...uint64) {
	l.t.Helper()
	for _, id := range subtasks {
		l.must(ackOnHost(hostAck(id, l.subtask(id).FencingToken, checkpoint, 0)))
	}
}

// restart completes the first checkpoint and fails the first subtask. It returns the token of the next attempt.
func (l *slowJob) restart() uint64 {
	l.t.Helper()
	l.ack(1, 1, 2)
	l.must(fail(1, l.subtask(1).FencingToken, holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, l.log.now))
	l.pass(5 * time.Second)
	if st := l.subtask(1); st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || st.RestoredCheckpoint != 1 {
		l.t.Fatalf("the subtask was not assigned again: %v", st)
	}
	return l.subtask(1).FencingToken
}

func stateIsOpen(subtask, token uint64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_LoadState{LoadState: &internalv1.LoadState{SubtaskId: subtask, FencingToken: token, Chunk: 1, Last: true}}}
}

func TestLongUpload_CompletesAcrossLeaders(t *testing.T) {
	l := newSlowJob(t, 8)
	l.ack(1, 2)
	l.work(3*defaultTimeout, 1, 1)
	l.ack(1, 1)
	l.outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED)
}

func TestLongUpload_ExpiresWithoutProgress(t *testing.T) {
	l := newSlowJob(t, 8)
	l.work(2*defaultTimeout, 1, 1, 2)
	l.pass(defaultTimeout - 2*time.Minute)
	l.outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING)
	l.pass(2 * time.Minute)
	l.outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED)
}

func TestLongUpload_DoesNotHideASubtaskThatHangs(t *testing.T) {
	l := newSlowJob(t, 8)
	for range 10 { // under one leader
		l.work(time.Minute, 1, 1)
	}
	l.outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED)
}

func TestLongRestore_CompletesAcrossLeaders(t *testing.T) {
	l := newSlowJob(t, 8)
	old := l.subtask(1).FencingToken
	token := l.restart()
	l.work(3*defaultTimeout, 0, 1)
	l.refused(stateIsOpen(1, old), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
	l.refused(begin("job"), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	if j := l.m.byID["job"]; l.subtask(1).FencingToken != token || j.Counts.Triggered != 1 {
		t.Fatalf("the restore was disturbed: token %d, want %d; %d checkpoints were begun", l.subtask(1).FencingToken, token, j.Counts.Triggered)
	}
	d := l.m.Describe("job")
	l.d.DescribeFlow(l.now, l.m, d)
	if got := d.Subtasks[0].Transfer.GetBytes(); got != l.steps || d.Subtasks[1].Transfer != nil {
		t.Errorf("the description has %v and %v, want %d bytes and nothing", d.Subtasks[0].Transfer, d.Subtasks[1].Transfer, l.steps)
	}
	l.must(stateIsOpen(1, token))
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.pass(2 * time.Second)
	l.ack(2, 1, 2)
	l.outcome(2, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED)
}

// Checkpoints that continue without a subtask that has no process wait for one that restores.
func TestLongRestore_HoldsCheckpointsWithStandIns(t *testing.T) {
	l := newSlowJob(t, 8)
	token := l.restart()
	l.streams[l.subtask(2).NodeId] = nil
	l.work(2*time.Minute, 0, 1)
	if n := l.m.byID["job"].Counts.Triggered; n != 1 {
		t.Fatalf("%d checkpoints were begun, want only the first", n)
	}
	l.must(stateIsOpen(1, token))
	l.pass(20 * time.Second)
	l.outcome(2, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING)
}

func TestLongRestore_EndsWithoutProgress(t *testing.T) {
	l := newSlowJob(t, 8)
	token := l.restart()
	l.work(4*time.Minute, 0, 1)
	l.pass(defaultTimeout - 2*time.Minute)
	if l.subtask(1).FencingToken != token {
		t.Fatal("the attempt was ended before the timeout")
	}
	l.pass(2 * time.Minute)
	failures := l.m.byID["job"].Exceptions
	if last := failures[len(failures)-1]; l.subtask(1).FencingToken == token || !strings.Contains(last.Error.Message, "has made no progress for 10m0s") {
		t.Fatalf("the attempt was not ended; the last failure is %v", last)
	}
}

// Hosts of version 7 do not say when their state is open.
func TestLongRestore_NotBelowVersion8(t *testing.T) {
	l := newSlowJob(t, 7)
	l.restart()
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}
