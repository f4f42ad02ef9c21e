package plan

import (
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// push returns n filtered by some conditions, with all conditions as far down as they can go. A condition that may fail never
// passes anything that removes rows.
func (r *rewriter) push(n *logical.Node, conditions []*planv1.Expr) *logical.Node {
	r.budget -= logical.Size(maxCopied, conditions...)
	if r.budget < 0 && len(conditions) > 0 {
		return r.push(n, nil).Where(conditions...)
	}
	if slices.ContainsFunc(conditions, expr.HasNow) && stopsClock(n) {
		timed, others := partition(conditions, func(e *planv1.Expr) bool { return expr.HasNow(e) || expr.MayFail(e) && !logical.Is[logical.Join](n) })
		return r.push(n, others).Where(timed...)
	}
	var moved, kept []*planv1.Expr
	switch op := n.Op.(type) {
	case logical.Filter:
		return r.push(n.Inputs[0], conjuncts(n.Exprs, conditions))
	case logical.Join:
		return r.pushIntoJoin(n, conditions)
	case logical.AsOf:
		return r.pushIntoAsOf(n, conditions)
	case logical.Union, logical.Named:
		moved = conditions
	case logical.Project:
		if below, ok := r.substitute(conditions, n.Exprs); ok {
			moved = conjuncts(below)
		} else {
			kept = conditions
		}
	case logical.Lateral, logical.Expand:
		moved, kept = divide(conditions, func(e *planv1.Expr) bool { return usesOnly(e, 0, n.Inputs[0].Width()) })
	case logical.Repeat:
		kept, moved = partition(conditions, expr.MayFail)
	case logical.Aggregate:
		// Without keys there is a row even if the input is empty.
		moved, kept = divide(conditions, func(e *planv1.Expr) bool { return op.Keys > 0 && keepsGroups(e, n, logical.Range(op.Keys)) })
	case logical.Hop:
		moved, kept = divide(conditions, func(e *planv1.Expr) bool { return !isCorrelated(e) && usesOnly(e, 0, n.Width()-1) })
	case logical.Sessions:
		moved, kept = divide(conditions, func(e *planv1.Expr) bool { return !isCorrelated(e) && keepsGroups(e, n, logical.Range(op.Keys)) })
	case logical.Top:
		n, conditions = limitRank(n, op, conditions)
		moved, kept = divide(conditions, func(e *planv1.Expr) bool { return !expr.MayFail(e) && keepsGroups(e, n, op.Keys()) })
	case logical.Window:
		moved, kept = divide(conditions, func(e *planv1.Expr) bool { return !expr.MayFail(e) && keepsGroups(e, n, op.Keys()) })
	case logical.Scan, logical.Values, logical.Shared, logical.Clock, logical.ClockRow, logical.Delegate:
		kept = conditions
	}
	return n.With(logical.Map(n.Inputs, func(in *logical.Node) *logical.Node { return r.push(in, moved) })...).Where(kept...)
}

// divide returns the conditions that can move, and the others. A condition that may fail does not overtake an earlier one.
func divide(conditions []*planv1.Expr, movable func(*planv1.Expr) bool) (moved, kept []*planv1.Expr) {
	for _, e := range conditions {
		if movable(e) && (len(kept) == 0 || !expr.MayFail(e)) {
			moved = append(moved, e)
		} else {
			kept = append(kept, e)
		}
	}
	return moved, kept
}

// keepsGroups reports whether a condition has the same value for all rows of n with equal keys.
func keepsGroups(e *planv1.Expr, n *logical.Node, keys []int) bool {
	if logical.HasSubquery(e) { // its join should store the groups, and not their rows
		return false
	}
	return every(logical.Used(e), func(i int) bool { return slices.Contains(keys, i) && value.HasOneForm(n.Types[i]) })
}

// limitRank turns conditions on a rank into the limit of its top, and returns the conditions that remain.
func limitRank(n *logical.Node, top logical.Top, conditions []*planv1.Expr) (_ *logical.Node, rest []*planv1.Expr) {
	if !top.EmitsRank {
		return n, conditions
	}
	top.Top = proto.CloneOf(top.Top)
	for _, e := range conditions {
		limit, exact := rankLimit(e, n.Width()-1)
		if limit != unlimited && (top.Limit == nil || uint64(max(limit, 1)) < *top.Limit) {
			top.Limit = new(uint64(max(limit, 1)))
		}
		if !exact || limit < 1 {
			rest = append(rest, e)
		}
	}
	return logical.New(top, n.Inputs...), rest
}

const unlimited = math.MaxInt64

// rankLimit returns the highest rank for which a condition can be true, and whether the condition is true for all ranks up to that one.
func rankLimit(e *planv1.Expr, rank int) (limit int64, exact bool) {
	if v, ok := expr.ConstantValue(e); ok && !v.Bool() {
		return 0, false
	}
	name := expr.Name(e)
	operands := logical.Arguments(e)
	isRank := func(operand *planv1.Expr) bool { return isColumn(operand) && int(operand.GetColumn()) == rank }
	if name == "and" || name == "or" {
		limits := logical.Map(operands, func(operand *planv1.Expr) int64 {
			limit, _ := rankLimit(operand, rank)
			return limit
		})
		if name == "and" {
			return slices.Min(limits), false
		}
		return slices.Max(limits), false
	}
	if len(operands) == 2 && isRank(operands[1]) {
		name = map[string]string{">": "<", ">=": "<=", "=": "="}[name]
		operands = []*planv1.Expr{operands[1], operands[0]}
	}
	if len(operands) < 2 || !isRank(operands[0]) || !slices.Contains([]string{"<", "<=", "=", "in"}, name) {
		return unlimited, false
	}
	for _, operand := range operands[1:] {
		v, ok := expr.ConstantValue(operand)
		if !ok || v.IsNull() || !logical.IsInteger(operand.Type) {
			return unlimited, false
		}
		limit = max(limit, v.Int())
	}
	if name == "<" {
		return limit - 1, true
	}
	return limit, name == "<=" || limit == 1
}
