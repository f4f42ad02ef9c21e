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

// hostLeader returns a leader with a job on the node n1 and a standby on n2.
func hostLeader(t *testing.T, change func(*holdfastv1.JobSpec)) *leader {
	t.Helper()
	l := newLeader(t)
	l.incarnations = map[string]string{"n1": "a", "n2": "b"}
	l.Node("n1", "a", "rocksdb")
	l.Node("n2", "b", "rocksdb")
	spec := coordinator.OnDisk(coordinator.CounterSpec("count"))
	change(spec)
	l.Must(coordinator.Submit(spec, "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(200 * time.Millisecond)
	l.session("s1")
	l.connect("n2", "s2", "i2", "p2")
	return l
}

func TestDriver_GoesOnAtHomeOnly(t *testing.T) {
	l := hostLeader(t, func(s *holdfastv1.JobSpec) { coordinator.WithoutCheckpoints(s) })
	l.streams["n1"] = nil
	l.pass(10 * time.Second)
	l.session("s1")
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
	l.connect("n1", "s3", "i3", "p3")
	l.pass(200 * time.Millisecond)
	l.session("s3")
}

func TestDriver_SilentHomeIsLost(t *testing.T) {
	l := hostLeader(t, func(s *holdfastv1.JobSpec) { coordinator.WithoutCheckpoints(s) })
	l.silent["n1"] = true
	l.pass(14 * time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.pass(2 * time.Second)
	l.Status(coordinator.Suspended)
	l.Must(coordinator.ResumeJob(true))
	l.pass(200 * time.Millisecond)
	l.session("s2")
}

func TestDriver_LostHostCostsAnAttemptWithCheckpoints(t *testing.T) {
	l := hostLeader(t, func(*holdfastv1.JobSpec) {})
	l.silent["n1"] = true
	l.pass(16 * time.Second)
	l.session("s2")
}

func TestDriver_SlotThatLeftASilentHostIsNotWaitedFor(t *testing.T) {
	l := hostLeader(t, func(*holdfastv1.JobSpec) {})
	l.silent["n1"], l.streams["n2"] = true, nil
	l.connect("n2", "s3", "i1", "p1")
	l.pass(time.Second / 2)
	l.session("s1")
	l.pass(time.Second)
	l.session("s3")
}

// Streams of a process that has not registered, or of a node without the backend,
// are of no use.
func TestDriver_NeedsTheRegisteredProcess(t *testing.T) {
	l := hostLeader(t, func(*holdfastv1.JobSpec) {})
	l.incarnations["n2"] = "c"
	l.streams["n1"] = nil
	l.pass(3 * time.Second)
	l.session("s1")
	l.Node("n2", "c")
	l.pass(3 * time.Second)
	l.session("s1")
	l.Node("n2", "c", "rocksdb")
	l.pass(200 * time.Millisecond)
	l.session("s2")
}

// A host reports the record that a stream was processing when it ended, unless the stream was asked to stop or the host is gone.
func TestDriver_SaysWhichRecordAProcessDiedWith(t *testing.T) {
	for name, c := range map[string]struct {
		change func(l *leader)
		ends   uint32
	}{
		"broken":        {func(*leader) {}, 1},
		"exited":        {func(l *leader) { l.exited = []string{"p1"} }, 1},
		"stopped":       {func(l *leader) { l.stopped = []string{"s1"} }, 0},
		"with its host": {func(l *leader) { l.silent["n1"] = true }, 0},
		"but lives":     {func(l *leader) { l.streams["n2"] = nil; l.connect("n3", "s2", "i1", "p1") }, 0},
	} {
		l := started(t)
		v, _ := l.M.Subtask(1)
		l.inHand = []*internalv1.RecordInHand{{SessionId: "s1", FencingToken: v.Token, Record: coordinator.At5()}}
		l.pass(100 * time.Millisecond)
		l.streams["n1"] = nil
		c.change(l)
		l.pass(20 * time.Second)
		l.session("s2")
		ends := uint32(0)
		for _, s := range l.M.SubtaskRecord(1).Subtask.Suspected {
			ends += s.Ends
		}
		if ends != c.ends {
			t.Errorf("%s: %d ends are counted, want %d", name, ends, c.ends)
		}
	}
}

// A record that never returns holds up the checkpoint until that expires: then its attempt ends.
func TestDriver_ARecordThatNeverReturnsEndsTheAttempt(t *testing.T) {
	l := started(t)
	l.SetVersion(coordinator.MaxVersion)
	v, _ := l.M.Subtask(1)
	l.M.JobRecord("job").Spec.Checkpoint.TimeoutMs = 5000
	l.inHand = []*internalv1.RecordInHand{{SessionId: "s1", FencingToken: v.Token, Record: coordinator.At5(), HeldMs: 5000}}
	l.pass(8 * time.Second)
	st := l.M.SubtaskRecord(1).Subtask
	if len(st.Suspected) != 1 || st.Suspected[0].Ends != 1 || st.Attempt == v.Attempt {
		t.Errorf("the subtask is %v", st)
	}
	if e := l.M.Describe("job").Exceptions; len(e) != 1 || !strings.Contains(e[0].Error.Message, "still processing in[0] offset 105") {
		t.Errorf("the exceptions are %v", e)
	} else if e[0].ExceptionClass != holdfastv1.ExceptionClass_EXCEPTION_CLASS_USER {
		t.Errorf("the exception has the class %s", e[0].ExceptionClass)
	}
}

// A record stays in hand while its attempt waits for a node that is away: that is not the fault of the record.
func TestDriver_ARecordThatWaitsForANodeIsNotAccused(t *testing.T) {
	l := started(t)
	v, _ := l.M.Subtask(1)
	l.M.JobRecord("job").Spec.Checkpoint.TimeoutMs = 5000
	l.inHand = []*internalv1.RecordInHand{{SessionId: "s1", FencingToken: v.Token, Record: coordinator.At5(), HeldMs: 5000}}
	l.pass(100 * time.Millisecond)
	l.silent["n1"] = true
	l.pass(8 * time.Second)
	if j := l.M.JobRecord("job"); j.Counts.Aborted == 0 || len(l.M.SubtaskRecord(1).Subtask.Suspected) != 0 {
		t.Errorf("%d checkpoints expired, and suspected are %v", j.Counts.Aborted, l.M.SubtaskRecord(1).Subtask.Suspected)
	}
}

// While records are reported the job is slow: a checkpoint comes early, however long the interval is.
func TestDriver_ReportsEndWithAnEarlyCheckpoint(t *testing.T) {
	for ends, want := range map[uint32]bool{1: false, 2: true} {
		l := started(t)
		l.M.JobRecord("job").Spec.Checkpoint.IntervalMs = 3_600_000
		l.M.SubtaskRecord(1).Subtask.EndsWithoutCheckpoint = ends
		l.pass(driver.ReportedFor + time.Second)
		if got := l.M.JobRecord("job").Pending != nil; got != want {
			t.Errorf("after %d ends a checkpoint is pending: %v, want %v", ends, got, want)
		}
	}
}

// The slot of a program in the simple mode dies with its node, and so cannot resume even an attempt on the memory backend.
func TestDriver_SlotThatHasResumedNothingIsNotWaitedFor(t *testing.T) {
	l := hourly(t)
	l.silent["n1"] = true
	l.connect("n2", "s3", "i1", "p1")
	l.pass(3 * time.Second)
	l.on("s3")
}
