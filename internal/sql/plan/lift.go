package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// lift merges projections, and moves their parts that may fail above filters, joins and tops. PostgreSQL merges a simple subquery into
// its parent, and so never evaluates the subquery's columns for rows that the parent removes.
func (r *rewriter) lift(n *logical.Node) *logical.Node {
	if op, ok := n.Op.(logical.Shared); ok {
		return r.liftOverShared(n, op)
	}
	n = n.With(logical.Map(n.Inputs, r.lift)...)
	switch op := n.Op.(type) {
	case logical.Project, logical.Filter:
		return r.liftOverStep(n)
	case logical.Expand:
		return liftOverExpand(n.Inputs[0], op)
	case logical.Join:
		return r.liftOverJoin(n)
	case logical.Top, logical.Window:
		return liftOverPartitions(n.Inputs[0], op.(logical.Partitioned))
	case logical.Named:
		// A top breaks ties by the whole row. All readers of a named query must see the same choice, so the node stays and prevents pruning.
		if op.Readers < 2 || !n.Any(logical.Is[logical.Partitioned]) {
			return n.Inputs[0]
		}
		lower, upper := split(n.Inputs[0], nil)
		lower, upper = selectUsed(lower, upper)
		return n.With(lower).Select(upper)
	case logical.Scan, logical.Values, logical.Repeat, logical.Aggregate, logical.Union, logical.Lateral, logical.Shared, logical.Hop,
		logical.Sessions, logical.Clock, logical.ClockRow, logical.Delegate, logical.AsOf:
	}
	return n
}

// selectUsed returns a node with only the columns that some expressions use, and the expressions over that node.
func selectUsed(n *logical.Node, all []*planv1.Expr) (*logical.Node, []*planv1.Expr) {
	used := columnSet(logical.Used(all...))
	return n.Select(logical.Map(used, n.Column)), logical.Renumber(all, used.position)
}

func (r *rewriter) liftOverStep(n *logical.Node) *logical.Node {
	in := n.Inputs[0]
	if !logical.Is[logical.Project](in) {
		return n
	}
	merged, ok := r.substitute(n.Exprs, in.Exprs)
	switch {
	case !ok:
		return n
	case logical.Is[logical.Project](n):
		return in.Inputs[0].Select(merged)
	}
	return in.Inputs[0].Where(merged...).Select(in.Exprs)
}

// split divides a projection. `lower` computes whatever cannot fail, and the columns in `early`. `upper` computes n's columns from those
// of `lower`.
func split(n *logical.Node, early []int) (lower *logical.Node, upper []*planv1.Expr) {
	if !logical.Is[logical.Project](n) {
		return n, n.Columns()
	}
	var parts []*planv1.Expr
	for i, e := range n.Exprs {
		upper = append(upper, logical.Rewrite(e, func(part *planv1.Expr) *planv1.Expr {
			if slices.Contains(early, i) || !isConstant(part) && !expr.MayFail(part) {
				return expr.Column(logical.Intern(&parts, part), part.Type)
			}
			return nil
		}))
	}
	if onlyColumns(parts) {
		return n.Inputs[0], n.Exprs
	}
	return n.Inputs[0].Select(parts), upper
}

func isColumn(e *planv1.Expr) bool {
	_, ok := logical.ColumnOf(e)
	return ok
}

// isConstant reports whether e reads no column of its own row. It may still read now(), or the columns of an outer query as parameters.
func isConstant(e *planv1.Expr) bool { return !isColumn(e) && every(logical.Arguments(e), isConstant) }

func onlyColumns(all []*planv1.Expr) bool { return every(all, isColumn) }

func every[T any](all []T, f func(T) bool) bool {
	return !slices.ContainsFunc(all, func(element T) bool { return !f(element) })
}

func (r *rewriter) liftOverJoin(n *logical.Node) *logical.Node {
	left, lefts := splitSide(n.Inputs[0], n.Outer()[1])
	right, rights := splitSide(n.Inputs[1], n.Outer()[0])
	upper := slices.Concat(lefts, logical.Shift(rights, left.Width()))
	conditions, ok := r.substitute(n.Exprs, upper)
	// A condition that may fail stays in an outer join, which cannot follow the clock.
	if !ok || !isInner(n) && slices.ContainsFunc(conditions, func(e *planv1.Expr) bool { return expr.HasNow(e) && expr.MayFail(e) }) {
		return n
	}
	if isInner(n) && !isLookup(n) && slices.ContainsFunc(upper, expr.HasNow) { // a WITH query of bounds needs no join
		return joinNodes(left, right, n.Outer(), conditions).Select(upper)
	}
	n = n.With(left, right)
	n.Exprs = conditions
	return n.Select(upper)
}

// splitSide is split for a side of a join. If the join pads the side with nulls, a further column tells real rows from padding.
func splitSide(n *logical.Node, padded bool) (*logical.Node, []*planv1.Expr) {
	lower, upper := split(n, nil)
	if !padded || onlyColumns(upper) {
		return lower, upper
	}
	if !slices.ContainsFunc(upper, expr.MayFail) {
		return n, n.Columns()
	}
	lower = lower.Select(append(lower.Columns(), logical.True()))
	return lower, paddedBy(lower.Column(lower.Width()-1), upper)
}

// paddedBy makes values null unless `matched` is true. An outer join has done that to plain columns already.
func paddedBy(matched *planv1.Expr, values []*planv1.Expr) []*planv1.Expr {
	return logical.Map(values, func(e *planv1.Expr) *planv1.Expr {
		if isColumn(e) {
			return e
		}
		return logical.When(matched, e)
	})
}

func liftOverPartitions(in *logical.Node, op logical.Partitioned) *logical.Node {
	lower, upper := split(in, op.Reads())
	n := logical.New(op.Renumbered(func(i int) int { return int(upper[i].GetColumn()) }), lower)
	return n.Select(slices.Concat(upper, n.Columns()[lower.Width():]))
}
