package jobspec

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// waitingSpec has the sources "values" and "rows", a step after each, and a join of those steps that waits.
func waitingSpec() *holdfastv1.JobSpec {
	join := step("join", 1, input("left", hash), input("right", hash))
	join.Inputs[1].Table = true
	join.Definition = &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN, WaitsForTable: true, Withdraws: true}
	s := graph(source("values", 1), source("rows", 1), step("left", 1, input("values", hash)), step("right", 1, input("rows", hash)), join)
	s.Checkpoint = &holdfastv1.CheckpointConfig{IntervalMs: 1000}
	for _, o := range s.Operators[:2] {
		o.Watermarks = &holdfastv1.WatermarkStrategy{}
	}
	return s
}

func TestWaitingJoin_IsRefusedIfItCouldNotWait(t *testing.T) {
	if _, e := Normalize(waitingSpec(), coordinator.MaxVersion); e != nil {
		t.Fatal(e.Message)
	}
	for want, change := range map[string]func(s *holdfastv1.JobSpec){
		"has no checkpoints": func(s *holdfastv1.JobSpec) { s.Checkpoint.IntervalMs = 0 },
		"remove the option": func(s *holdfastv1.JobSpec) {
			s.Operators[4].Definition.Kind = holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF
		},
		"Put final() before the join": func(s *holdfastv1.JobSpec) {
			s.Operators[2].Definition = &holdfastv1.OperatorDefinition{
				Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: &holdfastv1.WindowDefinition{SizeMs: 1000, SlideMs: 1000}, Withdraws: true,
			}
		},
		"with lookup()":             func(s *holdfastv1.JobSpec) { s.Operators[3].Sql = &holdfastv1.SqlOperator{} },
		"a topic of the job itself": func(s *holdfastv1.JobSpec) { s.Operators[1].Watermarks.FollowsSink = "sink" },
	} {
		s := waitingSpec()
		change(s)
		if e := checkWaitingJoins(s); !strings.Contains(e.GetMessage(), want) {
			t.Errorf("the error is %v, want one with %q", e, want)
		}
	}
}
