package coordinator_test

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ends lets a host report that the subtask of a stream is at the end of its input,
// behind the barrier of a checkpoint.
func (l *leader) ends(session string, after uint64) {
	l.T.Helper()
	for _, streams := range l.streams {
		for _, s := range streams {
			if s.SessionId == session {
				s.EndOfInputToken, s.EndOfInputAfter = l.on(session).Token, after
			}
		}
	}
}

// on returns the subtask that a stream holds.
func (l *leader) on(session string) coordinator.SubtaskView {
	l.T.Helper()
	v, ok := l.M.SubtaskOfSession(session)
	if !ok {
		l.T.Fatalf("no subtask is on %s", session)
	}
	return v
}

// hourly returns a job with a checkpoint an hour, on two slots.
func hourly(t *testing.T) *leader {
	t.Helper()
	l := newLeader(t)
	spec := coordinator.CoPartitioned(coordinator.CounterSpec("count"), 2)
	spec.Checkpoint.IntervalMs, spec.Checkpoint.MinPauseMs = 3_600_000, 3_600_000
	l.Must(coordinator.Submit(spec, "", "job"))
	l.Must(coordinator.Splits("job", 0, 0))
	l.connect("n1", "s1", "i1", "p1")
	l.connect("n2", "s2", "i2", "p2")
	l.pass(time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	return l
}

func (l *leader) triggered(want uint64) {
	l.T.Helper()
	if _, c := l.M.Checkpoints("job"); c.Triggered != want {
		l.T.Fatalf("%d checkpoints were triggered, want %d", c.Triggered, want)
	}
}

// Nobody waits an hour for the last checkpoint, and it begins when all are at their
// end, not before.
func TestDriver_TheLastCheckpointBeginsEarly(t *testing.T) {
	l := hourly(t)
	l.ends("s1", 0)
	l.pass(10 * time.Second)
	l.triggered(0)
	l.ends("s2", 0)
	l.pass(200 * time.Millisecond)
	l.triggered(1)
	v := l.on("s1")
	l.Must(coordinator.Ready(v.ID, v.Token, 1, 1, 5))
	w := l.on("s2")
	l.Must(coordinator.Ready(w.ID, w.Token, 1, 1, 5))
	// They are about to finish; another one would be of no use.
	l.pass(10 * time.Second)
	l.triggered(1)
	l.Must(coordinator.Finish(v.ID, v.Token, 2, 5))
	l.pass(10 * time.Second)
	l.triggered(1)
	l.Must(coordinator.Finish(w.ID, w.Token, 2, 5))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
	if c := l.M.Checkpoint("job", 1); c.Status != holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
		t.Fatalf("the last checkpoint is %v", c)
	}
}

// A checkpoint whose cut was before the end of one subtask is followed by another.
func TestDriver_ACutBeforeTheEndIsNotTheLast(t *testing.T) {
	l := hourly(t)
	l.Must(coordinator.Begin("job"))
	l.ends("s1", 0)
	l.ends("s2", 1)
	l.pass(5 * time.Second)
	l.triggered(1)
	for _, s := range []string{"s1", "s2"} {
		v := l.on(s)
		l.Must(coordinator.Ready(v.ID, v.Token, 1, 1, 5))
	}
	l.pass(200 * time.Millisecond)
	l.triggered(2)
}

// One that failed is begun again after a moment, and not in a tight loop.
func TestDriver_TheLastCheckpointIsTriedAgain(t *testing.T) {
	l := hourly(t)
	l.ends("s1", 0)
	l.ends("s2", 0)
	l.pass(200 * time.Millisecond)
	l.triggered(1)
	l.Must(coordinator.Abort("job", 1))
	l.pass(500 * time.Millisecond)
	l.triggered(1)
	l.pass(time.Second)
	l.triggered(2)
}

// What an older attempt said does not count, nor what a silent host said.
func TestDriver_TheEndOfAnotherAttemptDoesNotCount(t *testing.T) {
	l := hourly(t)
	l.ends("s1", 0)
	l.ends("s2", 0)
	l.streams["n2"][0].EndOfInputToken--
	l.pass(10 * time.Second)
	l.silent["n2"] = true
	l.pass(5 * time.Second)
	l.ends("s2", 0)
	l.pass(5 * time.Second)
	l.triggered(0)
}

// A subtask that has finished is no hindrance; one that waits for a process is.
func TestDriver_TheLastCheckpointWithFinishedSubtasks(t *testing.T) {
	l := hourly(t)
	v := l.on("s1")
	l.Must(coordinator.Finish(v.ID, v.Token, 1, 5))
	l.silent["n2"] = true
	l.pass(5 * time.Second)
	l.ends("s2", 0)
	l.pass(5 * time.Second)
	l.triggered(0)
	l.pass(10 * time.Second) // the slot that has finished takes it over
	l.ends("s1", 0)
	l.pass(200 * time.Millisecond)
	l.triggered(1)
	w := l.on("s1")
	l.Must(coordinator.Ready(w.ID, w.Token, 1, 1, 5))
	if c := l.M.Checkpoint("job", 1); c.Status != holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
		t.Fatalf("the last checkpoint is %v", c)
	}
}
