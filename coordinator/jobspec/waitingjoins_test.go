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
		if e := settleWaitingJoins(s, 14); !strings.Contains(e.GetMessage(), want) {
			t.Errorf("the error is %v, want one with %q", e, want)
		}
		s.Operators[4].Definition.WaitsForTable, s.Operators[4].Definition.MayWaitForTable = false, true
		e := settleWaitingJoins(s, coordinator.MaxVersion)
		waits := e == nil && s.Operators[4].Definition.WaitsForTable
		if (e != nil) != (want == "with lookup()") || waits != (want == "a topic of the job itself") {
			t.Errorf("%s: by default the join waits: %v, with the error %v", want, waits, e)
		}
	}
}

func TestWaitingJoin_IsTheDefault(t *testing.T) {
	r := &holdfastv1.SubmitRequest{Spec: waitingSpec(), Release: "v1"}
	r.Spec.Operators[4].Definition.WaitsForTable, r.Spec.Operators[4].Definition.MayWaitForTable = false, true
	normalized := func(version uint32, waits bool) *holdfastv1.JobSpec {
		s, e := Normalize(r.Spec, version)
		if d := s.GetOperators()[4].Definition; e != nil || d.WaitsForTable != waits || d.MayWaitForTable {
			t.Fatalf("at version %d the join is %v, with the error %v", version, d, e)
		}
		return s
	}
	old, now := normalized(14, false), normalized(coordinator.MaxVersion, true)
	if !coordinator.SameShape(WithDefaultsOf(now, r, old), old) {
		t.Error("a process of the same release does not join its job")
	}
}
