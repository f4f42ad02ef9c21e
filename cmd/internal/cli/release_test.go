package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestRun_RefusesBadReleaseFlags(t *testing.T) {
	f := startFake(t)
	for _, flags := range []string{"--fresh -s /sp/a", "--allow-drop counter", "--allow-drop a/b,c/d", "--replaces -1"} {
		args := append([]string{"run"}, strings.Fields(flags)...)
		if code, _, stderr := invoke(f, append(args, "--", "true")...); code != exit.Usage {
			t.Errorf("%s: %d, %s", flags, code, stderr)
		}
	}
}

// An earlier version whose state the current one has given up would count from the beginning.
func TestRollback_NoStateBeginsEmptyWithoutAWord(t *testing.T) {
	spec := func(states ...string) *holdfastv1.JobSpec {
		o := &holdfastv1.Operator{Uid: "counter"}
		for _, s := range states {
			o.States = append(o.States, &holdfastv1.StateDescriptor{Name: s})
		}
		return &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{o}}
	}
	generations := []*holdfastv1.Generation{
		{Number: 1, JobId: "g1", Status: holdfastv1.GenerationStatus_GENERATION_STATUS_REPLACED},
		{Number: 2, JobId: "g2", Status: holdfastv1.GenerationStatus_GENERATION_STATUS_REPLACED},
		{Number: 3, JobId: "counts", Status: holdfastv1.GenerationStatus_GENERATION_STATUS_ON_TRIAL},
	}
	f := startFake(t)
	for id, s := range map[string]*holdfastv1.JobSpec{"g1": spec("seen"), "g2": spec("seen", "count"), "counts": spec("seen", "more")} {
		f.described = append(f.described, &holdfastv1.JobDescription{Summary: &holdfastv1.JobSummary{JobId: id}, Spec: s, Generations: generations})
	}
	for flags, refused := range map[string]bool{"": true, "--to 2": true, "--to 1": false, "--from-take-over": false} {
		code, _, stderr := invoke(f, append([]string{"rollback", "counts"}, strings.Fields(flags)...)...)
		if was := code == exit.Refused && strings.Contains(stderr, "without the state counter/count,") && strings.Contains(stderr, "--from-take-over"); was != refused {
			t.Errorf("%s: %d, %s", flags, code, stderr)
		}
	}
}
