package coordinator_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// wide connects a stream for each of n subtasks.
func (l *leader) wide(n int, uids ...string) {
	for i := range n {
		id := fmt.Sprint(len(l.streams["n1"]), i)
		l.connect("n1", "s"+id, "i"+id, "p"+id)
		s := l.streams["n1"][len(l.streams["n1"])-1]
		if len(uids) > 0 {
			s.OperatorUids = uids
		}
	}
}

func TestDriver_AssignsRegionsWhole(t *testing.T) {
	l := newLeader(t)
	l.Must(coordinator.SubmitNormalized(coordinator.WideSpec(t), "job"))
	l.Must(coordinator.Splits("job", 100, 100))
	says := func(want string) {
		t.Helper()
		if got := l.d.Missing(l.now, l.M.View, "job"); got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
	says("no process of the program is connected; the job needs 5 streams")
	l.wide(2, "source")
	l.pass(time.Second)
	says(`no process of the program has the operator "counter"`)
	l.wide(2)
	l.pass(time.Second)
	says("the job needs 1 more streams, out of 5: start more processes of the program, or give each more slots")
	l.Status(holdfastv1.JobStatus_JOB_STATUS_CREATED)
	l.wide(1)
	l.pass(time.Second)
	says("")
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)

	// One process is gone, and nothing runs until there is another one.
	gone := l.streams["n1"][4]
	l.streams["n1"] = l.streams["n1"][:4]
	l.pass(3 * time.Second)
	if got := l.Statuses(coordinator.WideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("without %s: %s", gone.SessionId, got)
	}
	l.wide(1)
	l.pass(time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if n := len(l.M.JobRecord("job").Exceptions); n != 1 {
		t.Errorf("%d ends are remembered, of one process", n)
	}
}

// The last checkpoint begins once every subtask has seen the end of its input, those behind an edge too (rule X11).
func TestDriver_LastCheckpointOfARegion(t *testing.T) {
	l := newLeader(t)
	spec := coordinator.WideSpec(t)
	spec.Checkpoint.IntervalMs = 3_600_000
	l.Must(coordinator.SubmitNormalized(spec, "job"))
	l.Must(coordinator.Splits("job", 100, 100))
	l.wide(coordinator.WideSubtasks)
	l.pass(time.Second)
	token := l.M.JobRecord("job").Vertices[0].Subtasks[0].FencingToken
	for i, s := range l.streams["n1"] {
		l.pass(time.Second)
		if l.M.JobRecord("job").Pending != nil {
			t.Fatalf("a checkpoint began with %d subtasks at their end", i)
		}
		s.EndOfInputToken = token
	}
	l.pass(time.Second)
	p := l.M.JobRecord("job").Pending
	if p == nil {
		t.Fatal("no last checkpoint began")
	}
	for id := uint64(1); id <= coordinator.WideSubtasks; id++ {
		l.Must(coordinator.Ready(id, token, 1, p.Id, 150))
		l.Must(coordinator.Finish(id, token, 2, 150))
		l.pass(200 * time.Millisecond)
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}
