package builtin

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// AddSubmitted adds a built-in operator that the nodes run for a job which a program submitted itself. The operator's edges
// carry bare records.
func AddSubmitted(g *chain.Graph, o *holdfastv1.Operator, job *holdfastv1.JobSpec) (*chain.Node, error) {
	spec, err := specOf(o)
	if err != nil {
		return nil, err
	}
	by := &chain.Keying[rounds.Row]{
		Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH,
		KeyType:      o.Inputs[0].GetKeyType(),
		Encode:       func(dst []byte, r rounds.Row) []byte { return append(dst, r.Key...) },
		WithKey:      func(r rounds.Row, key []byte) rounds.Row { return rounds.Row{Key: key, Value: r.Value} },
	}
	in := &Input{Base: chain.ForeignInputs(g, o, bareRecords{}), Selector: func(r rounds.Row) string { return string(r.Key) }, By: by}
	out, err := Add(in, o.Uid, spec)
	if err != nil {
		return nil, err
	}
	chain.ConnectForeign(out.Returns(bareRecords{}), o, job)
	return out.Node, nil
}

// Complete fills in the states and the definition of a built-in operator that the nodes run for a program. The program therefore
// need not know how the operator works.
func Complete(o *holdfastv1.Operator) error {
	g := chain.NewGraph()
	g.Log = slog.New(slog.DiscardHandler)
	n, err := AddSubmitted(g, o, nil)
	if err != nil {
		return err
	}
	if err := errors.Join(g.Problems...); err != nil {
		return err
	}
	planned, err := g.DescribeOperator("", n)
	if err != nil {
		return err
	}
	planned.Definition.Withdraws = true
	planned.Definition.DataTimeLagMs = o.Definition.GetDataTimeLagMs()
	o.States, o.Definition = planned.States, planned.Definition
	return nil
}

func specOf(o *holdfastv1.Operator) (Spec, error) {
	spec := Spec{Name: o.BuiltIn.GetName(), Properties: o.BuiltIn.GetProperties()}
	unkeyed := func(in *holdfastv1.OperatorInput) bool {
		return in.GetPartitioning() != holdfastv1.Partitioning_PARTITIONING_HASH
	}
	switch {
	case len(o.Inputs) == 0 || slices.ContainsFunc(o.Inputs, unkeyed):
		return spec, errors.New("a built-in operator needs at least one input, and all its inputs must have PARTITIONING_HASH")
	case o.Source != nil || o.Sink != nil || o.Elsewhere != nil || len(o.OperatorStates) > 0:
		return spec, errors.New("a built-in operator cannot be a source or a sink, run in another program, or have operator state")
	case o.Definition.GetWindows() == nil:
		return spec, nil
	}
	plan, err := window.PlanOf(o.Definition)
	if err != nil {
		return spec, fmt.Errorf("%.40s: %w", spec.Name, err)
	}
	spec.Windows = &plan
	return spec, nil
}

// bareRecords is the chain.Serializer for edges to and from a program that does not use rows.
type bareRecords struct{}

func (bareRecords) Serialize(dst []byte, r rounds.Row) ([]byte, error) {
	return append(dst, r.Value...), nil
}

func (bareRecords) Deserialize(b []byte) (rounds.Row, error) { return rounds.Row{Value: b}, nil }
