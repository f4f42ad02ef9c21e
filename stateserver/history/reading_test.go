package history

import (
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// H3.
func TestReading_MissesNoBurst(t *testing.T) {
	var r reading
	var before *holdfastv1.JobSample
	job := &internalv1.Job{JobId: "a", CreatedMs: at(0).UnixMilli() - 1}
	for step, c := range []struct {
		what                  string
		total, attempt, own   uint64
		reported, want        float64
		silent, leads, afresh bool
	}{
		{what: "a burst before the first sample", total: 500, attempt: 1, want: 100},
		{what: "silence", total: 500, attempt: 1},
		{what: "a burst between two samples", total: 1000, attempt: 1, want: 100},
		{what: "a steady rate with one heartbeat", total: 1030, attempt: 1, reported: 10, want: 10},
		{what: "a steady rate with two heartbeats", total: 1090, attempt: 1, reported: 10, want: 10},
		{what: "a burst on top of it", total: 1590, attempt: 1, reported: 10, want: 100},
		{what: "a missing report", total: 500, attempt: 1, silent: true},
		{what: "the report is back", total: 1590, attempt: 1},
		{what: "a burst after a restart", total: 50, attempt: 2, own: 50, want: 10},
		{what: "a burst while the leader changes", total: 550, attempt: 2, own: 550, leads: true, want: 100},
		{what: "a new job of the same name", total: 1000, attempt: 3, own: 1000, afresh: true, want: 200},
	} {
		subtask := &holdfastv1.SubtaskDescription{OperatorUid: "in", Attempt: c.attempt}
		if !c.silent {
			subtask.Flow = &holdfastv1.SubtaskFlow{RecordsInPerSecond: c.reported, Records: c.own}
		}
		if c.leads {
			r = reading{}
		}
		if c.afresh {
			job = &internalv1.Job{JobId: "b", CreatedMs: at(step).UnixMilli() - 1}
		}
		d := &holdfastv1.JobDescription{
			Spec:     &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "in", Source: &holdfastv1.SourceSpec{}}}},
			Subtasks: []*holdfastv1.SubtaskDescription{subtask}, Totals: []*holdfastv1.OperatorTotals{{OperatorUid: "in", RecordsIn: c.total}},
		}
		s := sampleOf(d, at(step))
		r.measure(s, before, d, job)
		if s.GetRecordsPerSecond() != c.want {
			t.Errorf("%s: %v records a second, want %v", c.what, s.GetRecordsPerSecond(), c.want)
		}
		before = pack("job", s).unpack(s.TimeMs)
	}
}
