package coordinator

import (
	"fmt"
	"strings"
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// WideSpec has the subtasks 1 and 2 of the source, and 3 to 5 of the counter, which get records of both.
func WideSpec(t testing.TB) *holdfastv1.JobSpec {
	return graphSpec(t, "count", source("source", 2), step("counter", 3, "source", byKey))
}

const WideSubtasks = 5

func SubmitNormalized(spec *holdfastv1.JobSpec, job string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_SubmitJob{SubmitJob: &internalv1.SubmitJob{
		Spec: spec, JobId: job, TimeMs: 1, SpecVersion: 5,
	}}}
}

// All are targets for the subtasks 1 to n with the tokens that they have.
func (l *Log) All(n uint64) (out []*internalv1.AssignTarget) {
	for id := uint64(1); id <= n; id++ {
		v, _ := l.M.Subtask(id)
		out = append(out, Target(id, v.Token, fmt.Sprint("s", id)))
	}
	return out
}

// runningWide brings up a region, and returns its token.
func (l *Log) runningWide(spec *holdfastv1.JobSpec) uint64 {
	l.T.Helper()
	l.Must(SubmitNormalized(spec, "job"))
	l.Must(Splits("job", 100, 100))
	return l.Must(Assign("job", l.All(WideSubtasks)...)).FencingToken
}

func (l *Log) Statuses(n uint64) string {
	var out []string
	for id := uint64(1); id <= n; id++ {
		v, _ := l.M.Subtask(id)
		out = append(out, strings.ToLower(strings.TrimPrefix(v.Status.String(), "SUBTASK_STATUS_")))
	}
	return strings.Join(out, " ")
}

// rule X1
func TestRegion_IsAssignedWholeOrNotAtAll(t *testing.T) {
	l := NewLog(t)
	l.Must(SubmitNormalized(WideSpec(t), "job"))
	if uids, _ := l.M.Undiscovered("job"); len(uids) != 1 || uids[0] != "source" {
		t.Fatalf("splits are asked of %v", uids)
	}
	l.Must(Splits("job", 100, 100))
	l.Refused(Assign("job", l.All(WideSubtasks-1)...), holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST)
	if got := l.Statuses(WideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("after a refused assignment: %s", got)
	}
	token := l.Must(Assign("job", l.All(WideSubtasks)...)).FencingToken
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)

	in, out := l.M.EdgesOf(4)
	if len(out) != 0 || len(in) != 1 || in[0].KeyGroups != 128 || len(in[0].Subtasks) != 2 || in[0].Subtasks[1].ID != 2 || in[0].Subtasks[1].NodeID != "node" {
		t.Errorf("edges of a counter: %v, %v", in, out)
	}
	a := l.M.AssignFrame(1)
	if len(a.Outputs) != 1 || a.Outputs[0].Id != 1 || a.Outputs[0].Parallelism != 3 || len(a.Inputs) != 0 || len(a.Splits) != 1 || a.FencingToken != token {
		t.Errorf("the source is told %v", a)
	}
	a = l.M.AssignFrame(4)
	if len(a.Inputs) != 1 || a.Inputs[0].OperatorUid != "counter" || a.Inputs[0].Parallelism != 3 || a.OperatorUid != "counter" || len(a.Splits) != 0 ||
		a.KeyGroupStart != 43 || a.KeyGroupEnd != 86 {
		t.Errorf("a counter is told %v", a)
	}
}

func TestRegion_EndsTogether(t *testing.T) {
	for name, end := range map[string]func(token uint64) *internalv1.Command{
		"failed": func(token uint64) *internalv1.Command {
			return Fail(4, token, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 1)
		},
		"lost": func(token uint64) *internalv1.Command { return Lose(4, token) },
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t)
			token := l.runningWide(WideSpec(t))
			l.Must(Flush(3, token, 1, "k"))
			n := l.Must(Begin("job")).CheckpointId
			for id := uint64(1); id <= WideSubtasks; id++ {
				seq := uint64(1)
				if id == 3 {
					seq = 2
				}
				l.Must(Ready(id, token, seq, n, 110))
			}
			if got := l.M.byID["job"].LatestCompleted; got != n {
				t.Fatalf("checkpoint %d did not complete", n)
			}
			l.Must(Flush(3, token, 3, "k"))
			l.count(3, "k", 2)
			l.Must(end(token))
			want := "waiting waiting waiting waiting waiting"
			if name == "failed" {
				want = "waiting waiting waiting failed waiting"
			}
			if got := l.Statuses(WideSubtasks); got != want {
				t.Fatalf("it has the subtasks %s", got)
			}
			l.Refused(Flush(3, token, 4, "k"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
			l.Refused(resume(3, token, token, "i-s3", "again"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
			if n := len(l.M.byID["job"].Exceptions); n != 1 {
				t.Errorf("%d ends are remembered, of one failure", n)
			}
			next := l.Must(Assign("job", l.All(WideSubtasks)...)).FencingToken
			l.count(3, "k", 1)
			if v, _ := l.M.Subtask(3); v.Token != next || v.RestoredCheckpoint != n || l.M.byID["job"].Restart.Restarts != 1 {
				t.Errorf("it continues as %+v after %d restarts", v, l.M.byID["job"].Restart.Restarts)
			}
			if s := l.M.AssignFrame(1).Splits; s[0].GetStartOffset() != 110 {
				t.Errorf("the source continues at %v", s)
			}
		})
	}
}

// rule X8
func TestRegion_AcksAreOfItsEpoch(t *testing.T) {
	l := NewLog(t)
	old := l.runningWide(WideSpec(t))
	l.Must(Lose(4, old))
	token := l.Must(Assign("job", l.All(WideSubtasks)...)).FencingToken
	n := l.Must(Begin("job")).CheckpointId
	for id := uint64(1); id <= WideSubtasks; id++ {
		l.Refused(Ready(id, old, 1, n, 110), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
		l.Must(Ready(id, token, 1, n, 110))
	}
	if got := l.M.byID["job"].LatestCompleted; got != n {
		t.Errorf("checkpoint %d did not complete", n)
	}
}

// A source that has finished is assigned again with the others, and finds itself at its end.
func TestRegion_FinishedSubtasksBeginAgain(t *testing.T) {
	l := NewLog(t)
	token := l.runningWide(WideSpec(t))
	n := l.Must(Begin("job")).CheckpointId
	for id := uint64(1); id <= WideSubtasks; id++ {
		l.Must(Ready(id, token, 1, n, 150))
	}
	l.Must(Finish(1, token, 2, 150))
	l.Must(Lose(5, token))
	if got := l.Statuses(WideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Fatalf("subtasks: %s", got)
	}
	next := l.Must(Assign("job", l.All(WideSubtasks)...)).FencingToken
	if s := l.M.AssignFrame(1).Splits; s[0].GetStartOffset() != 150 {
		t.Errorf("the source continues at %v", s)
	}
	for id := uint64(1); id <= WideSubtasks; id++ {
		l.Must(Finish(id, next, 1, 150))
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

// The process of a node may not have sent all that a subtask put out which has finished there.
func TestRegion_BeginsAgainWithTheNodeOfAFinishedSubtask(t *testing.T) {
	l := NewLog(t)
	l.Node("node", "first")
	token := l.runningWide(WideSpec(t))
	l.Must(Finish(1, token, 1, 150))
	l.Node("node", "second")
	if got := l.Statuses(WideSubtasks); got != "waiting waiting waiting waiting waiting" {
		t.Errorf("with the process of the node gone: %s", got)
	}
	token = l.Must(Assign("job", l.All(WideSubtasks)...)).FencingToken
	for id := uint64(1); id <= WideSubtasks; id++ {
		l.Must(Finish(id, token, 1, 150))
	}
	l.Node("node", "third")
	l.Status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

// Processes that die with sources end the region once, and count against each source. Where such a process also counted records
// of others, those may have ended it, and no record of a source is left out for it.
func TestRegion_DeathCountsAgainstSources(t *testing.T) {
	for _, process := range []string{"sources", "p-s3"} {
		l := NewLog(t)
		l.runningWide(WideSpec(t))
		for range silentEnds + 1 {
			targets := l.All(WideSubtasks)
			targets[0].ProcessId, targets[1].ProcessId = "sources", process
			token := l.Must(Assign("job", targets...)).FencingToken
			c := Lose(3, token)
			c.GetLoseSubtask().Died = true
			for _, id := range []uint64{1, 2} {
				c.GetLoseSubtask().Others = append(c.GetLoseSubtask().Others, &internalv1.LostSubtask{SubtaskId: id, FencingToken: token, Died: true})
			}
			l.Must(c)
			l.Refused(c, holdfastv1.ErrorReason_ERROR_REASON_FENCED)
		}
		if !l.reports(1) || l.reports(2) != (process == "sources") || l.reports(3) {
			t.Errorf("%s: records are reported by 1: %t, 2: %t, 3: %t", process, l.reports(1), l.reports(2), l.reports(3))
		}
	}
}

// rule X14
func TestRegion_IsNotResumedOnAnotherStream(t *testing.T) {
	l := NewLog(t)
	token := l.runningWide(WideSpec(t))
	l.Refused(resume(3, token, token, "i-s3", "again"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
}
