package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// findTwin returns the position of a column in a list, or else that of its twin, or -1. The list may have negative elements.
func (f *facts) findTwin(list []int, column int) int {
	if i := slices.Index(list, column); i >= 0 || f.columns[column].twin == nil {
		return i
	}
	return slices.IndexFunc(list, func(other int) bool { return other >= 0 && f.columns[other].twin == f.columns[column].twin })
}

// resultKeys returns the keys from which a result may choose. Those that need twins count only if there is no other (rule Q174).
func resultKeys(o *logical.Output, f *facts) (keys []columnSet, needsTwins bool) {
	if plain := withoutTwins(o.Query).keys; len(plain) > 0 {
		return plain, false
	}
	return f.keys, true
}

// withoutTwins derives the facts of a node as emit does, but finds no twins.
func withoutTwins(n *logical.Node) stream {
	inputs := logical.Map(n.Inputs, withoutTwins)
	f := derive(n, logical.Map(inputs, func(in stream) *facts { return in.facts }))
	f.deriveTime(n, inputs, false)
	return stream{facts: f}
}

// findTwins marks the timestamps of a projection that determine each other, as the bounds of a window do (rule Q167).
func (f *facts) findTwins(n *logical.Node, in *facts) {
	var cores []*planv1.Expr
	for i, e := range n.Exprs {
		if !expr.IsMoment(e.Type) {
			continue
		}
		core := coreOf(e)
		f.columns[i].spacing = expr.Grain(core)
		if column, ok := logical.ColumnOf(core); ok {
			f.columns[i].spacing = in.columns[column].spacing
		}
		if column, ok := logical.ColumnOf(core); ok && in.columns[column].twin != nil {
			f.columns[i].twin = in.columns[column].twin
			continue
		}
		known := logical.Intern(&cores, &planv1.Expr{Type: core.Type, Node: core.Node}) // another reader of n gets another pointer
		f.columns[i].twin = cores[known]
	}
}

// coreOf removes the calls from a timestamp that only move it from one bound of a window to another.
func coreOf(e *planv1.Expr) *planv1.Expr {
	inner := expr.Rising(e)
	switch {
	case expr.IsShift(e):
		return coreOf(inner)
	case expr.Name(e) == "first_instant" && inner != nil && !isColumn(coreOf(inner)): // windows that have rows and do not overlap begin apart
		return expr.WithMoving(e, coreOf(inner))
	case isNextPeriod(e):
		return expr.Rising(inner)
	}
	return e
}

// isNextPeriod reports whether e is date_trunc(unit, date_trunc(unit, x) + months), with a unit of at least a month.
func isNextPeriod(e *planv1.Expr) bool {
	const shortestMonth = 28 * value.Day
	sum := expr.Rising(e)
	if expr.Name(e) != "date_trunc" || expr.Name(sum) != "+" || expr.Rising(sum) != logical.Arguments(sum)[0] {
		return false
	}
	start := expr.Rising(sum)
	if expr.Rising(start) == nil || !logical.Equal(expr.WithMoving(e, expr.Rising(start)), start) {
		return false
	}
	added, _ := expr.ConstantValue(logical.Arguments(sum)[1])
	return expr.Grain(expr.WithMoving(e, expr.Column(0, e.Type))) >= shortestMonth && added.Interval() == value.Interval{Months: added.Interval().Months}
}
