package stream

import "testing"

func TestOutputAnswers(t *testing.T) {
	var a outputAnswers
	for seq, by := range []int{bySpool, byExchange, byExchange, bySpool, byExchange} {
		a.add(uint64(seq+1), by)
	}
	for _, step := range []struct {
		by            int
		through, want uint64
	}{
		{byExchange, 2, 0}, // the spool has not kept 1
		{bySpool, 1, 2},
		{byExchange, 5, 3}, // nor 4
		{bySpool, 4, 5},
		{bySpool, 4, 0},
	} {
		if got := a.answered(step.by, step.through); got != step.want {
			t.Errorf("an answer of %d through %d covers all output through %d, want %d", step.by, step.through, got, step.want)
		}
	}
}
