package runner

import (
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/builtin"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// builtIn adds a built-in operator of a plan (rule S32).
func (b *planner) builtIn(step rounds.Step, op *simplev1.BuiltIn, arguments []chain.Input[row]) ([]*stream, error) {
	in, ok := keyedArguments(arguments, 1)
	if !ok {
		return nil, errors.New("a built-in operator must have one keyed argument")
	}
	spec := builtin.Spec{Name: op.GetName(), Properties: op.GetProperties()}
	if op.GetAssigner() != nil {
		var d durations
		spec.Windows = &window.Plan{
			Assigner: d.assigner(op.GetAssigner()),
			Lateness: d.of("allowed_lateness_ms", op.GetAllowedLatenessMs()),
			Early:    d.of("early_results_ms", op.GetEarlyResultsMs()),
		}
		if d.err != nil {
			return nil, d.err
		}
	}
	out, err := builtin.Add(in[0], step.UID, spec)
	if err != nil {
		return nil, err
	}
	return []*stream{b.graph.Settle(step, out)}, nil
}

// declareSQL adds a query or one of its inputs (rule S32). The submission validates the properties.
func (b *planner) declareSQL(step rounds.Step, s *simplev1.Step, arguments []chain.Input[row]) ([]*stream, error) {
	op := s.GetBuiltIn()
	var input *chain.Node
	switch {
	case len(arguments) > 1 || slices.ContainsFunc(s.GetInputs(), isKeyed):
		return nil, errors.New("a query and its inputs must have at most one argument, without keys")
	case op.GetName() == traits.SQLQuery:
		var inputs []*chain.Node
		for _, in := range s.GetInputs() {
			inputs = append(inputs, b.outputs[in.GetStep()][in.GetOutput()].Out().Node)
		}
		return []*stream{b.graph.Query(step, inputs, op.GetProperties())}, nil
	case len(arguments) == 0:
		input = b.env.TableInput(step.UID, op.GetProperties())
	default:
		input = b.graph.QueryInput(step.UID, arguments[0].DataStream(), op.GetProperties())
	}
	return []*stream{chain.StreamOf[row](b.env.Graph, input)}, nil
}

// submittedBuiltIn adds a built-in operator of a job that the program has submitted itself. The job's specification describes the
// operator.
func (b *planner) submittedBuiltIn(uid string) error {
	operators := b.submitted.GetOperators()
	i := slices.IndexFunc(operators, func(o *holdfastv1.Operator) bool { return o.GetUid() == uid && o.GetBuiltIn() != nil })
	if i < 0 {
		return errors.New("the submitted job has no built-in operator with this uid")
	}
	if b.submitted.GetRecordErrorAction() == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP {
		b.env.Policies[uid] = chain.Skip()
	}
	_, err := builtin.AddSubmitted(b.env.Graph, operators[i], b.submitted)
	return err
}
