package coordinator

import (
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// release is a new version of a program, given normalized.
func (l *Log) release(spec *holdfastv1.JobSpec, job string) {
	l.T.Helper()
	c := SubmitNormalized(spec, job)
	c.GetSubmitJob().Release = job
	if cur := l.M.byName[spec.Name]; cur != nil {
		c.GetSubmitJob().ComparedJobId = cur.JobId
	}
	l.Must(c)
}

// begins assigns every subtask of a job that has taken over, and loads what its host would find for it.
func (l *Log) beginsFrom(job string, checkpoint uint64, starts ...int64) (token uint64) {
	l.T.Helper()
	var targets []*internalv1.AssignTarget
	ids := l.M.SubtasksOf(job)
	for _, id := range ids {
		targets = append(targets, Target(id, l.M.bySubtask[id].Subtask.FencingToken, job+l.M.bySubtask[id].Vertex.OperatorUid+string(rune('a'+l.M.bySubtask[id].Subtask.Index))))
	}
	token = l.Must(Assign(job, targets...)).FencingToken
	var got []int64
	for _, id := range ids {
		rp, ok := l.M.RestorePointOf(id)
		if !ok || rp.CheckpointID != checkpoint || rp.From.GetFrom().GetJob() == "" {
			l.T.Fatalf("subtask %d of %s begins from %+v", id, job, rp)
		}
		for _, s := range l.M.AssignFrame(id).Splits {
			got = append(got, s.GetStartOffset())
		}
		l.Refused(Flush(id, token, 1, "k"), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
		l.Must(&internalv1.Command{Command: &internalv1.Command_LoadState{LoadState: &internalv1.LoadState{SubtaskId: id, FencingToken: token, Chunk: 1, Last: true}}})
	}
	if len(got) != len(starts) || got[0] != starts[0] || got[len(got)-1] != starts[len(starts)-1] {
		l.T.Fatalf("the sources of %s begin at %v, want %v", job, got, starts)
	}
	if j := l.M.byID[job]; j.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
		l.T.Fatalf("%s is %v", job, j.Status)
	}
	return token
}

// cuts lets the subtasks of a job come to the cut at which the next version takes over. Each source is 10 further.
func (l *Log) cuts(job string, token uint64) uint64 {
	l.T.Helper()
	n := l.Must(cut(job)).CheckpointId
	for _, id := range l.M.SubtasksOf(job) {
		r := Ready(id, token, 1, n, 0)
		r.GetReady().Positions = nil
		for _, s := range l.M.AssignFrame(id).Splits {
			r.GetReady().Positions = append(r.GetReady().Positions, &holdfastv1.Position{Topic: s.Topic, Partition: s.Partition, NextOffset: s.GetStartOffset() + 10, LeaderEpoch: -1})
		}
		l.Must(r)
	}
	return n
}

// A job that is one chain goes on as several vertices, and back: with the positions of its source, and nobody is asked for
// splits again.
func TestTakeOver_AtAnotherParallelism(t *testing.T) {
	l := NewLog(t)
	one := func() *holdfastv1.JobSpec {
		return graphSpec(t, "count", source("source", 1), step("counter", 1, "source", byKey))
	}
	l.release(one(), "one")
	l.Must(Splits("one", 100, 200))
	token := l.Must(Assign("one", Target(1, 0, "a"))).FencingToken

	l.release(graphSpec(t, "count", source("source", 2), step("counter", 4, "source", byKey)), "wide")
	n := l.cuts("one", token)
	l.Working("wide")
	token = l.beginsFrom("wide", n, 110, 210)
	first, last := l.M.AssignFrame(l.M.SubtasksOf("wide")[2]), l.M.AssignFrame(l.M.SubtasksOf("wide")[5])
	if first.KeyGroupStart != 0 || first.KeyGroupEnd != 32 || last.KeyGroupStart != 96 || last.KeyGroupEnd != 128 || first.StateIds[0].OperatorUid != "counter" {
		t.Errorf("key groups: %v, %v", first, last)
	}

	l.release(one(), "narrow")
	n = l.cuts("wide", token)
	l.Working("narrow")
	l.beginsFrom("narrow", n, 120, 220)
	if _, err := RestoreMachine(l.Keyed, l.M.Records()); err != nil {
		t.Fatal(err)
	}
}
