package coordinator_test

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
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
	l.SetVersion(version)
	l.Hosts()
	l.incarnations = map[string]string{"node": "inc", "other": "inc2"}
	spec := coordinator.OnDisk(coordinator.CoPartitioned(coordinator.CounterSpec("count"), 2))
	spec.Checkpoint.TolerableFailedCheckpoints = 0
	l.Must(coordinator.Submit(spec, "", "job"))
	l.Must(coordinator.Splits("job", 0, 0))
	l.connect("node", "a", "ia", "pa")
	l.connect("other", "b", "ib", "pb")
	l.pass(2 * time.Second)
	if got := l.M.JobRecord("job").Spec.Checkpoint.TimeoutMs; got != uint64(defaultTimeout.Milliseconds()) {
		t.Fatalf("the default timeout is %d ms", got)
	}
	l.Outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING)
	return l
}

func (l *slowJob) subtask(id uint64) *internalv1.Subtask { return l.M.SubtaskRecord(id).Subtask }

// work lets time pass while the hosts of some subtasks report progress of the upload for a checkpoint, or of the
// restore if that is 0. The leader changes halfway.
func (l *slowJob) work(d time.Duration, checkpoint uint64, subtasks ...uint64) {
	for i := range int(d / time.Minute) {
		if i > 0 && i == int(d/time.Minute)/2 {
			l.d = driver.New(driver.DefaultConfig(), l.now)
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
	l.T.Helper()
	for _, id := range subtasks {
		l.Must(coordinator.AckOnHost(coordinator.HostAck(id, l.subtask(id).FencingToken, checkpoint, 0)))
	}
}

// restart completes the first checkpoint and fails the first subtask. It returns the token of the next attempt.
func (l *slowJob) restart() uint64 {
	l.T.Helper()
	l.ack(1, 1, 2)
	l.Must(coordinator.Fail(1, l.subtask(1).FencingToken, holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, l.Log.Now))
	l.pass(5 * time.Second)
	if st := l.subtask(1); st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || st.RestoredCheckpoint != 1 {
		l.T.Fatalf("the subtask was not assigned again: %v", st)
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
	l.Outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED)
}

func TestLongUpload_ExpiresWithoutProgress(t *testing.T) {
	l := newSlowJob(t, 8)
	l.work(2*defaultTimeout, 1, 1, 2)
	l.pass(defaultTimeout - 2*time.Minute)
	l.Outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING)
	l.pass(2 * time.Minute)
	l.Outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED)
}

func TestLongUpload_DoesNotHideASubtaskThatHangs(t *testing.T) {
	l := newSlowJob(t, 8)
	for range 10 { // under one leader
		l.work(time.Minute, 1, 1)
	}
	l.Outcome(1, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED)
}

func TestLongRestore_CompletesAcrossLeaders(t *testing.T) {
	l := newSlowJob(t, 8)
	old := l.subtask(1).FencingToken
	token := l.restart()
	l.work(3*defaultTimeout, 0, 1)
	l.Refused(stateIsOpen(1, old), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
	l.Refused(coordinator.Begin("job"), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	if j := l.M.JobRecord("job"); l.subtask(1).FencingToken != token || j.Counts.Triggered != 1 {
		t.Fatalf("the restore was disturbed: token %d, want %d; %d checkpoints were begun", l.subtask(1).FencingToken, token, j.Counts.Triggered)
	}
	d := l.M.Describe("job")
	l.d.DescribeFlow(l.now, l.M.View, d)
	if got := d.Subtasks[0].Transfer.GetBytes(); got != l.steps || d.Subtasks[1].Transfer != nil {
		t.Errorf("the description has %v and %v, want %d bytes and nothing", d.Subtasks[0].Transfer, d.Subtasks[1].Transfer, l.steps)
	}
	l.Must(stateIsOpen(1, token))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.pass(2 * time.Second)
	l.ack(2, 1, 2)
	l.Outcome(2, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED)
}

// Checkpoints that continue without a subtask that has no process wait for one that restores.
func TestLongRestore_HoldsCheckpointsWithStandIns(t *testing.T) {
	l := newSlowJob(t, 8)
	token := l.restart()
	l.streams[l.subtask(2).NodeId] = nil
	l.work(2*time.Minute, 0, 1)
	if n := l.M.JobRecord("job").Counts.Triggered; n != 1 {
		t.Fatalf("%d checkpoints were begun, want only the first", n)
	}
	l.Must(stateIsOpen(1, token))
	l.pass(20 * time.Second)
	l.Outcome(2, holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING)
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
	failures := l.M.JobRecord("job").Exceptions
	if last := failures[len(failures)-1]; l.subtask(1).FencingToken == token || !strings.Contains(last.Error.Message, "has made no progress for 10m0s") {
		t.Fatalf("the attempt was not ended; the last failure is %v", last)
	}
}

// Hosts of version 7 do not say when their state is open.
func TestLongRestore_NotBelowVersion8(t *testing.T) {
	l := newSlowJob(t, 7)
	l.restart()
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

// A host says once what it measured. That counts until it says more, and for the same attempt only.
func TestDriver_DescribesTheFlowOfTheRunningAttempts(t *testing.T) {
	l := newLeader(t)
	l.Must(coordinator.SubmitNormalized(coordinator.WideSpec(t), "job"))
	l.Must(coordinator.Splits("job", 100, 100))
	l.wide(coordinator.WideSubtasks)
	l.pass(time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	says := func() (out []float64) {
		d := l.M.Describe("job")
		l.d.DescribeFlow(l.now, l.M.View, d)
		for _, s := range d.Subtasks {
			out = append(out, s.GetFlow().GetRecordsInPerSecond())
		}
		return out
	}
	s, token := l.streams["n1"][0], l.M.Describe("job").Subtasks[1].FencingToken
	s.Flow = &internalv1.StreamFlow{SubtaskId: 2, FencingToken: token, Flow: &holdfastv1.SubtaskFlow{RecordsInPerSecond: 40}}
	l.pass(time.Second)
	l.streams["n1"][0] = &internalv1.OperatorStream{SessionId: s.SessionId, JobId: s.JobId, OperatorUids: s.OperatorUids, InstanceId: s.InstanceId, ProcessId: s.ProcessId}
	l.pass(time.Second)
	if got := says(); got[1] != 40 || got[0] != 0 {
		t.Errorf("records a second: %v", got)
	}
	l.Must(coordinator.Lose(2, token))
	l.pass(time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if got := says(); got[1] != 0 {
		t.Errorf("those of another attempt: %v", got)
	}
}

func TestDescribeFlow_KeepsTheLagOfTheNewestAttempt(t *testing.T) {
	l := newSlowJob(t, 8)
	old := l.subtask(1).FencingToken
	for _, lag := range []*internalv1.SubtaskLag{{SubtaskId: 1, FencingToken: l.restart(), Records: 40}, {SubtaskId: 1, FencingToken: old, Records: 7}} {
		l.d.Observe(l.now, &internalv1.ReportStreamsRequest{NodeId: "third", Lags: []*internalv1.SubtaskLag{lag}})
		if outdated := l.d.OutdatedLags([]*internalv1.SubtaskLag{lag}); (len(outdated) == 1) != (lag.FencingToken == old) {
			t.Errorf("after %v, the outdated lags are %v", lag, outdated)
		}
	}
	l.Must(coordinator.Fail(1, l.subtask(1).FencingToken, holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, l.Log.Now))
	l.pass(5 * time.Second)
	d := l.M.Describe("job")
	l.d.DescribeFlow(l.now, l.M.View, d)
	if d.Subtasks[0].GetLag() != 40 || d.Subtasks[1].Lag != nil {
		t.Errorf("the subtasks are %v, want a lag of 40 and an unknown lag", d.Subtasks)
	}
}
