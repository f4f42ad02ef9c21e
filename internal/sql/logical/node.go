// Package logical defines the typed tree of a query, which the binder builds and the planner rewrites. Columns are identified by
// position. Nodes and expressions may have several parents, so a rewrite copies them.
package logical

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Node is an operation with its inputs.
type Node struct {
	Op     Op
	Inputs []*Node
	// Types has the type of each column that the node emits.
	Types []*planv1.Type
	// Exprs refer to the columns of all inputs. The operation gives them their meaning. Only they may have subqueries, parameters and now().
	Exprs []*planv1.Expr
	// Offset is a position for refusals.
	Offset int32
}

// New returns a node without expressions.
func New(op Op, inputs ...*Node) *Node { return Node{Op: op}.With(inputs...) }

// UnionOf returns the union of some nodes with the given types.
func UnionOf(types []*planv1.Type, inputs ...*Node) *Node {
	return &Node{Op: Union{}, Types: types, Inputs: inputs}
}

// Outer returns the field of that name of a Join node.
func (n *Node) Outer() [2]bool { return n.Op.(Join).Outer }

// AddReader counts one more reader of a Named or Shared node.
func (n *Node) AddReader() {
	if op, ok := n.Op.(Shared); ok {
		n.Op = Shared{Readers: op.Readers + 1, Needed: op.Needed}
		return
	}
	n.Op = Named{Readers: n.Op.(Named).Readers + 1}
}

// Width returns the number of columns.
func (n *Node) Width() int { return len(n.Types) }

// Column returns a reference to column i.
func (n *Node) Column(i int) *planv1.Expr { return expr.Column(i, n.Types[i]) }

// Columns returns a reference to each column.
func (n *Node) Columns() []*planv1.Expr { return Map(Range(n.Width()), n.Column) }

// With returns a copy of n that has other inputs. It derives the types that follow from the inputs and from n's other fields.
func (n Node) With(inputs ...*Node) *Node {
	n.Inputs = inputs
	switch op := n.Op.(type) {
	case Scan:
		n.Types = Map(op.Picks, func(i int) *planv1.Type { return op.Table.Columns[i].Type })
	case Filter, Repeat, Shared, Named, Hop, Clock:
		n.Types = inputs[0].Types
	case Sessions:
		n.Types = op.types(inputs[0].Types)
	case Delegate:
		n.Types = op.types(inputs[0].Types)
	case ClockRow:
		n.Types = Map(op.Values, (*planv1.Expr).GetType)
	case Project:
		n.Types = Map(n.Exprs, (*planv1.Expr).GetType)
	case Expand:
		n.Types = slices.Concat(inputs[0].Types, Map(op.Calls, (*planv1.Expr).GetType))
		if op.Ordinality {
			n.Types = append(n.Types, value.TypeOf(planv1.Kind_KIND_INT8))
		}
	case Join, AsOf:
		n.Types = slices.Concat(inputs[0].Types, inputs[1].Types)
	case Aggregate:
		n.Types = slices.Concat(inputs[0].Types[:op.Keys], Map(op.Calls, (*planv1.AggregateCall).GetType))
	case Values, Union, Lateral: // their types are given
	case Window:
		n.Types = slices.Concat(inputs[0].Types, Map(op.Calls, (*planv1.WindowCall).GetType))
	case Top:
		n.Types = inputs[0].Types
		if op.EmitsRank {
			n.Types = append(slices.Clip(n.Types), value.TypeOf(planv1.Kind_KIND_INT8))
		}
	}
	return &n
}

// Select returns a projection of n, or n itself if the projection would change nothing.
func (n *Node) Select(all []*planv1.Expr) *Node {
	if len(all) == n.Width() && slices.EqualFunc(all, n.Columns(), Equal) {
		return n
	}
	return Node{Op: Project{}, Exprs: all}.With(n)
}

// Where returns a filter of n, or n itself if there are no conditions.
func (n *Node) Where(conditions ...*planv1.Expr) *Node {
	if len(conditions) == 0 {
		return n
	}
	return Node{Op: Filter{}, Exprs: conditions}.With(n)
}

// Any reports whether f is true for n or for a node below n. It visits a node once for each path to the node.
func (n *Node) Any(f func(*Node) bool) bool {
	return f(n) || slices.ContainsFunc(n.Inputs, func(in *Node) bool { return in.Any(f) })
}

// Reads reports whether f is true for a table that n reads.
func (n *Node) Reads(f func(*Table) bool) bool {
	return n.Any(func(below *Node) bool {
		scan, ok := below.Op.(Scan)
		return ok && f(scan.Table)
	})
}

// Transform replaces each node with the result of f, from the leaves upwards. It gives f a copy, which f may change.
func (n *Node) Transform(f func(*Node) *Node) *Node {
	return f(n.With(Map(n.Inputs, func(in *Node) *Node { return in.Transform(f) })...))
}

// Range returns the numbers from 0 to n-1.
func Range(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// Map returns the result of f for each element.
func Map[A, B any](all []A, f func(A) B) []B {
	results := make([]B, len(all))
	for i, a := range all {
		results[i] = f(a)
	}
	return results
}
