package plan

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	// maxUnnested limits the size of a tree, with its shared nodes written out.
	maxUnnested = 60_000
	// maxVisited limits the sum of those sizes over all steps.
	maxVisited = 20 * maxUnnested
)

// unnester replaces subqueries with joins, from the innermost outwards. After an error its results only have the right types.
type unnester struct {
	*rewriter
	subqueries *logical.Subqueries
	// bodies has the query of each subquery, without further subqueries.
	bodies map[*logical.Subquery]*logical.Node
	work   int
	// calls has the result of planPerRow for each subquery. insidePerRow is set if the unnester plans the inside of such a subquery.
	calls        map[*logical.Subquery][]*planv1.Expr
	insidePerRow bool
}

// unnest removes all subqueries from a query.
func (r *rewriter) unnest(n *logical.Node) *logical.Node {
	if !n.Any(hasSubqueries) {
		return n
	}
	return r.subqueryRemover.query(n)
}

func hasSubqueries(n *logical.Node) bool { return slices.ContainsFunc(n.Exprs, logical.HasSubquery) }

// query first moves each subquery, like any expression that may fail, to where it sees the fewest rows.
func (u *unnester) query(n *logical.Node) *logical.Node {
	return u.push(u.lift(n), nil).Transform(u.expand)
}

func (u *unnester) body(q *logical.Subquery) *logical.Node {
	if u.bodies[q] == nil {
		n := q.Query
		if q.Use == logical.Exists {
			n = withoutColumns(n)
		}
		u.bodies[q] = u.query(n)
	}
	return u.bodies[q]
}

// withoutColumns returns a node that has a row exactly if n has one.
func withoutColumns(n *logical.Node) *logical.Node {
	top, isTop := n.Op.(logical.Top)
	grouping, _ := n.Op.(logical.Aggregate)
	if logical.Is[logical.Project](n) || logical.Is[logical.Window](n) || isTop && top.Offset == 0 || grouping.Keys > 0 {
		return withoutColumns(n.Inputs[0])
	}
	return n.Select(nil)
}

// expand removes the subqueries of a node whose inputs have none.
func (u *unnester) expand(n *logical.Node) *logical.Node {
	n = u.perRow(n)
	if !hasSubqueries(n) {
		return n
	}
	switch n.Op.(type) {
	case logical.Filter:
		return u.filter(n.Inputs[0], n.Exprs)
	case logical.Project:
		rows := u.outerRows(n.Inputs[0])
		values := logical.Map(n.Exprs, func(e *planv1.Expr) *planv1.Expr { return rows.evaluate(e, nil, false) })
		return rows.node().Select(values)
	case logical.Join:
		return u.join(n)
	case logical.Lateral:
		return u.lateral(n)
	case logical.Scan, logical.Values, logical.Repeat, logical.Aggregate, logical.Top, logical.Window, logical.Union, logical.Shared,
		logical.Named, logical.Hop, logical.Sessions, logical.Clock, logical.ClockRow, logical.Expand, logical.Delegate, logical.AsOf:
	}
	return u.refuse(n, refusal.Unsupported(n.Offset, "a subquery in this place", ""))
}

func (u *unnester) filter(in *logical.Node, conditions []*planv1.Expr) *logical.Node {
	nested, plain := partition(conjuncts(conditions), logical.HasSubquery)
	rows := u.outerRows(in.Where(plain...))
	for _, e := range nested {
		rows.require(e)
	}
	return rows.node().Select(in.Columns())
}

// refuse notes an error, and returns a substitute for n.
func (u *unnester) refuse(n *logical.Node, err error) *logical.Node {
	u.err = cmp.Or(u.err, err)
	return &logical.Node{Op: logical.Values{}, Types: n.Types}
}

// counted returns n, unless the script has become too large.
func (u *unnester) counted(n *logical.Node) *logical.Node {
	limit := min(maxVisited, u.work+maxUnnested)
	exceeds := n.Any(func(below *logical.Node) bool {
		u.work += 1 + (below.Width()+logical.Size(maxUnnested, below.Exprs...))/32
		return u.work > limit
	})
	if exceeds {
		return u.refuse(n, tooManySubqueries())
	}
	return n
}

// inline is logical.Substitute, unless the result is too large.
func (u *unnester) inline(all, definitions []*planv1.Expr) []*planv1.Expr {
	if result, ok := u.substitute(all, definitions); ok {
		return result
	}
	u.err = cmp.Or(u.err, tooManySubqueries())
	return nullsLike(all)
}

func nullsLike(all []*planv1.Expr) []*planv1.Expr {
	return logical.Map(all, func(e *planv1.Expr) *planv1.Expr { return logical.Null(e.Type) })
}

func tooManySubqueries() error {
	return refusal.At(-1, "54001", "the script is too large once its subqueries are written as joins").
		WithHint("join some of them as derived tables with GROUP BY")
}

// isRisky is expr.MayFail, but takes the overflow of a numeric, at 131,072 digits, for a limit of size.
func isRisky(e *planv1.Expr) bool {
	if !expr.MayFail(e) {
		return false
	}
	if anyRisky(logical.Arguments(e)) {
		return true
	}
	if expr.OnlyOverflows(e) {
		return false
	}
	return expr.MayFail(withArguments(e, logical.Map(logical.Arguments(e), func(a *planv1.Expr) *planv1.Expr {
		if expr.MayFail(a) {
			return expr.Column(0, a.Type)
		}
		return a
	})...))
}

func anyRisky(all []*planv1.Expr) bool { return slices.ContainsFunc(all, isRisky) }

func hasRisks(n *logical.Node) bool {
	return n.Any(func(below *logical.Node) bool { return anyRisky(below.Computed()) })
}

func withArguments(call *planv1.Expr, arguments ...*planv1.Expr) *planv1.Expr {
	return &planv1.Expr{Type: call.Type, Node: &planv1.Expr_Call{Call: &planv1.Call{Function: call.GetCall().Function, Arguments: arguments}}}
}
