package coordinator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// wideSpec has the subtasks 1 and 2 of the source, and 3 to 5 of the counter, which get records of both.
func wideSpec(t testing.TB) *holdfastv1.JobSpec {
	return graphSpec(t, "count", source("source", 2), step("counter", 3, "source", byKey))
}

const wideSubtasks = 5

func submitNormalized(spec *holdfastv1.JobSpec, job string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_SubmitJob{SubmitJob: &internalv1.SubmitJob{
		Spec: spec, JobId: job, TimeMs: 1, SpecVersion: 5,
	}}}
}

// all are targets for the subtasks 1 to n with the tokens that they have.
func (l *log) all(n uint64) (out []*internalv1.AssignTarget) {
	for id := uint64(1); id <= n; id++ {
		v, _ := l.m.Subtask(id)
		out = append(out, target(id, v.Token, fmt.Sprint("s", id)))
	}
	return out
}

// runningWide brings up a region, and returns its token.
func (l *log) runningWide(spec *holdfastv1.JobSpec) uint64 {
	l.t.Helper()
	l.must(submitNormalized(spec, "job"))
	l.must(splits("job", 100, 100))
	return l.must(assign("job", l.all(wideSubtasks)...)).FencingToken
}

func (l *log) statuses(n uint64) string {
	var out []string
	for id := uint64(1); id <= n; id++ {
		v, _ := l.m.Subtask(id)
		out = append(out, strings.ToLower(strings.TrimPrefix(v.Status.String(), "SUBTASK_STATUS_")))
	}
	return strings.Join(out, " ")
}

// rule X1
func TestRegion_IsAssignedWholeOrNotAtAll(t *testing.T) {
	l := newLog(t)
	l.must(submitNormalized(wideSpec(t), "job"))
	if uids, _ := l.m.Undiscovered("job"); len(uids) != 1 || uids[0] != "source" {
		t.Fatalf("splits are asked of %v", uids)
	}
	l.must(splits("job", 100, 100))
	l.refused(assign("job", l.all(wideSubtasks-1)...), holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST)
	if got := l.statuses(wideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("after a refused assignment: %s", got)
	}
	token := l.must(assign("job", l.all(wideSubtasks)...)).FencingToken
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)

	in, out := l.m.EdgesOf(4)
	if len(out) != 0 || len(in) != 1 || in[0].KeyGroups != 128 || len(in[0].Subtasks) != 2 || in[0].Subtasks[1].ID != 2 || in[0].Subtasks[1].NodeID != "node" {
		t.Errorf("edges of a counter: %v, %v", in, out)
	}
	a := l.m.AssignFrame(1)
	if len(a.Outputs) != 1 || a.Outputs[0].Id != 1 || a.Outputs[0].Parallelism != 3 || len(a.Inputs) != 0 || len(a.Splits) != 1 || a.FencingToken != token {
		t.Errorf("the source is told %v", a)
	}
	a = l.m.AssignFrame(4)
	if len(a.Inputs) != 1 || a.Inputs[0].OperatorUid != "counter" || a.Inputs[0].Parallelism != 3 || a.OperatorUid != "counter" || len(a.Splits) != 0 ||
		a.KeyGroupStart != 43 || a.KeyGroupEnd != 86 {
		t.Errorf("a counter is told %v", a)
	}
}

func TestRegion_EndsTogether(t *testing.T) {
	for name, end := range map[string]func(token uint64) *internalv1.Command{
		"failed": func(token uint64) *internalv1.Command {
			return fail(4, token, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 1)
		},
		"lost": func(token uint64) *internalv1.Command { return lose(4, token) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLog(t)
			token := l.runningWide(wideSpec(t))
			l.must(flush(3, token, 1, "k"))
			n := l.must(begin("job")).CheckpointId
			for id := uint64(1); id <= wideSubtasks; id++ {
				seq := uint64(1)
				if id == 3 {
					seq = 2
				}
				l.must(ready(id, token, seq, n, 110))
			}
			if got := l.m.byID["job"].LatestCompleted; got != n {
				t.Fatalf("checkpoint %d did not complete", n)
			}
			l.must(flush(3, token, 3, "k"))
			l.count(3, "k", 2)
			l.must(end(token))
			want := "waiting waiting waiting waiting waiting"
			if name == "failed" {
				want = "waiting waiting waiting failed waiting"
			}
			if got := l.statuses(wideSubtasks); got != want {
				t.Fatalf("it has the subtasks %s", got)
			}
			l.refused(flush(3, token, 4, "k"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
			l.refused(resume(3, token, token, "i-s3", "again"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
			if n := len(l.m.byID["job"].Exceptions); n != 1 {
				t.Errorf("%d ends are remembered, of one failure", n)
			}
			next := l.must(assign("job", l.all(wideSubtasks)...)).FencingToken
			l.count(3, "k", 1)
			if v, _ := l.m.Subtask(3); v.Token != next || v.RestoredCheckpoint != n || l.m.byID["job"].Restart.Restarts != 1 {
				t.Errorf("it continues as %+v after %d restarts", v, l.m.byID["job"].Restart.Restarts)
			}
			if s := l.m.AssignFrame(1).Splits; s[0].GetStartOffset() != 110 {
				t.Errorf("the source continues at %v", s)
			}
		})
	}
}

// rule X8
func TestRegion_AcksAreOfItsEpoch(t *testing.T) {
	l := newLog(t)
	old := l.runningWide(wideSpec(t))
	l.must(lose(4, old))
	token := l.must(assign("job", l.all(wideSubtasks)...)).FencingToken
	n := l.must(begin("job")).CheckpointId
	for id := uint64(1); id <= wideSubtasks; id++ {
		l.refused(ready(id, old, 1, n, 110), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
		l.must(ready(id, token, 1, n, 110))
	}
	if got := l.m.byID["job"].LatestCompleted; got != n {
		t.Errorf("checkpoint %d did not complete", n)
	}
}

// A source that has finished is assigned again with the others, and finds itself at its end.
func TestRegion_FinishedSubtasksBeginAgain(t *testing.T) {
	l := newLog(t)
	token := l.runningWide(wideSpec(t))
	n := l.must(begin("job")).CheckpointId
	for id := uint64(1); id <= wideSubtasks; id++ {
		l.must(ready(id, token, 1, n, 150))
	}
	l.must(finish(1, token, 2, 150))
	l.must(lose(5, token))
	if got := l.statuses(wideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("subtasks: %s", got)
	}
	next := l.must(assign("job", l.all(wideSubtasks)...)).FencingToken
	if s := l.m.AssignFrame(1).Splits; s[0].GetStartOffset() != 150 {
		t.Errorf("the source continues at %v", s)
	}
	for id := uint64(1); id <= wideSubtasks; id++ {
		l.must(finish(id, next, 1, 150))
	}
	l.status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

// wide connects a stream for each of n subtasks.
func (l *leader) wide(n int, edges bool, uids ...string) {
	for i := range n {
		id := fmt.Sprint(len(l.streams["n1"]), i)
		l.connect("n1", "s"+id, "i"+id, "p"+id)
		s := l.streams["n1"][len(l.streams["n1"])-1]
		s.AcceptsEdges = edges
		if len(uids) > 0 {
			s.OperatorUids = uids
		}
	}
}

func TestDriver_AssignsRegionsWhole(t *testing.T) {
	l := newLeader(t)
	l.must(submitNormalized(wideSpec(t), "job"))
	l.must(splits("job", 100, 100))
	says := func(want string) {
		t.Helper()
		if got := l.d.Missing(l.now, l.m, "job"); got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
	says("no process of the program is connected; the job needs 5 streams")
	l.wide(wideSubtasks, false)
	l.pass(time.Second)
	says(`operator "source" gets records of other subtasks or sends them some, which the client library of this program does not do yet: build it with a newer one`)
	l.streams["n1"] = nil
	l.wide(2, true, "source")
	l.pass(time.Second)
	says(`no process of the program has the operator "counter"`)
	l.wide(2, true)
	l.pass(time.Second)
	says("1 more streams are needed, of 5: start more processes of the program, or give each more slots")
	l.status(holdfastv1.JobStatus_JOB_STATUS_CREATED)
	l.wide(1, true)
	l.pass(time.Second)
	says("")
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)

	// One process is gone, and nothing runs until there is another one.
	gone := l.streams["n1"][4]
	l.streams["n1"] = l.streams["n1"][:4]
	l.pass(3 * time.Second)
	if got := l.statuses(wideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("without %s: %s", gone.SessionId, got)
	}
	l.wide(1, true)
	l.pass(time.Second)
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if n := len(l.m.byID["job"].Exceptions); n != 1 {
		t.Errorf("%d ends are remembered, of one process", n)
	}
}

// The last checkpoint begins once every subtask has seen the end of its input, those behind an edge too (rule X11).
func TestDriver_LastCheckpointOfARegion(t *testing.T) {
	l := newLeader(t)
	spec := wideSpec(t)
	spec.Checkpoint.IntervalMs = 3_600_000
	l.must(submitNormalized(spec, "job"))
	l.must(splits("job", 100, 100))
	l.wide(wideSubtasks, true)
	l.pass(time.Second)
	token := l.m.byID["job"].Vertices[0].Subtasks[0].FencingToken
	for i, s := range l.streams["n1"] {
		if l.pass(time.Second); l.m.byID["job"].Pending != nil {
			t.Fatalf("a checkpoint began with %d subtasks at their end", i)
		}
		s.EndOfInputToken = token
	}
	l.pass(time.Second)
	p := l.m.byID["job"].Pending
	if p == nil {
		t.Fatal("no last checkpoint began")
	}
	for id := uint64(1); id <= wideSubtasks; id++ {
		l.must(ready(id, token, 1, p.Id, 150))
		l.must(finish(id, token, 2, 150))
		l.pass(200 * time.Millisecond)
	}
	l.status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

// The process of a node may not have sent all that a subtask put out which has finished there.
func TestRegion_BeginsAgainWithTheNodeOfAFinishedSubtask(t *testing.T) {
	l := newLog(t)
	l.node("node", "first")
	token := l.runningWide(wideSpec(t))
	l.must(finish(1, token, 1, 150))
	l.node("node", "second")
	if got := l.statuses(wideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Errorf("with the process of the node gone: %s", got)
	}
	token = l.must(assign("job", l.all(wideSubtasks)...)).FencingToken
	for id := uint64(1); id <= wideSubtasks; id++ {
		l.must(finish(id, token, 1, 150))
	}
	l.node("node", "third")
	l.status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

// Processes that die with sources end the region once, and count against each source. Where such a process also counted records
// of others, those may have ended it, and no record of a source is left out for it.
func TestRegion_DeathCountsAgainstSources(t *testing.T) {
	for _, process := range []string{"sources", "p-s3"} {
		l := newLog(t)
		l.runningWide(wideSpec(t))
		for range silentEnds + 1 {
			targets := l.all(wideSubtasks)
			targets[0].ProcessId, targets[1].ProcessId = "sources", process
			token := l.must(assign("job", targets...)).FencingToken
			c := lose(3, token)
			c.GetLoseSubtask().Died = true
			for _, id := range []uint64{1, 2} {
				c.GetLoseSubtask().Others = append(c.GetLoseSubtask().Others, &internalv1.LostSubtask{SubtaskId: id, FencingToken: token, Died: true})
			}
			l.must(c)
			l.refused(c, holdfastv1.ErrorReason_ERROR_REASON_FENCED)
		}
		if !l.reports(1) || l.reports(2) != (process == "sources") || l.reports(3) {
			t.Errorf("%s: records are reported by 1: %t, 2: %t, 3: %t", process, l.reports(1), l.reports(2), l.reports(3))
		}
	}
}

// rule X14
func TestRegion_IsNotResumedOnAnotherStream(t *testing.T) {
	l := newLog(t)
	token := l.runningWide(wideSpec(t))
	l.refused(resume(3, token, token, "i-s3", "again"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
}
