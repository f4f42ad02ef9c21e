package jobspec

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestChanges_ReachNoWindowAndKeepTheirOrder(t *testing.T) {
	type operator = holdfastv1.Operator
	const counted, dealt = "would count the updates and deletes", "would be dealt out"
	step := func(p holdfastv1.Partitioning, parallelism uint32, d *holdfastv1.OperatorDefinition, states int) *operator {
		return &operator{Parallelism: parallelism, Definition: d, States: make([]*holdfastv1.StateDescriptor, states), Inputs: []*holdfastv1.OperatorInput{{Partitioning: p}}}
	}
	keyed := func(kind holdfastv1.OperatorKind, states int) *operator {
		return step(holdfastv1.Partitioning_PARTITIONING_HASH, 2, &holdfastv1.OperatorDefinition{Kind: kind}, states)
	}
	window := func() *operator {
		o := keyed(holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, 1)
		o.Definition.Windows = &holdfastv1.WindowDefinition{SizeMs: 1}
		return o
	}
	join := func(asTable bool) *operator {
		o := keyed(holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN, 1)
		o.Inputs[0].Table = asTable
		return o
	}
	rebalanced := func(parallelism uint32) *operator {
		return step(holdfastv1.Partitioning_PARTITIONING_REBALANCE, parallelism, nil, 0)
	}
	ofEvents := window()
	ofEvents.Inputs[0].Functions = []holdfastv1.FunctionKind{holdfastv1.FunctionKind_FUNCTION_KIND_EVENTS}
	for name, c := range map[string]struct {
		steps []*operator
		want  string
	}{
		"a window after a map":         {[]*operator{keyed(0, 0), window()}, counted},
		"a window of events":           {[]*operator{keyed(0, 0), ofEvents}, ""},
		"an interval join":             {[]*operator{keyed(holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN, 1)}, counted},
		"a window after keyed state":   {[]*operator{keyed(0, 1), window()}, ""},
		"the table of a join":          {[]*operator{join(true), window()}, ""},
		"the stream of a join":         {[]*operator{join(false), window()}, counted},
		"round-robin to two subtasks":  {[]*operator{rebalanced(2)}, dealt},
		"round-robin to only one task": {[]*operator{rebalanced(1)}, ""},
	} {
		spec := &holdfastv1.JobSpec{Operators: []*operator{{Uid: "s", Source: &holdfastv1.SourceSpec{Traits: &holdfastv1.SourceTraits{Changes: true}}}}}
		for _, o := range c.steps {
			last := spec.Operators[len(spec.Operators)-1].Uid
			o.Uid, o.Inputs[0].OperatorUid = last+"s", last
			spec.Operators = append(spec.Operators, o)
		}
		if got := checkChanges(spec).GetMessage(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got the error %q, want %q", name, got, c.want)
		}
	}
}
