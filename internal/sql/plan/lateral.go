package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// lateral joins each row with the rows that a subquery has for it.
func (u *unnester) lateral(n *logical.Node) *logical.Node {
	in := n.Inputs[0]
	on := conjuncts(n.Exprs[1:])
	rows := u.outerRows(in)
	v := rows.invoke(n.Exprs[0], nil)
	if n.Op.(logical.Lateral).Outer {
		return rows.joinRows(u.matching(v, in.Width(), on), true)
	}
	if !logical.Is[logical.Union](v.Query) || v.Query.Any(logical.Is[logical.Scan]) {
		return u.filter(rows.joinRows(v, false), on)
	}
	in = shareable(in, len(v.Query.Inputs)) // each row of VALUES becomes a projection, which needs no state
	branches := logical.Map(v.Query.Inputs, func(row *logical.Node) *logical.Node { return u.outerRows(in).joinRows(v.over(row), false) })
	return u.filter(logical.UnionOf(n.Types, branches...), on)
}

func (o *outerRows) joinRows(v invocation, outer bool) *logical.Node {
	if n := o.expandRows(v, outer); n != nil {
		return n
	}
	c := o.correlate(v)
	values, ok := o.attachAsOf(c, v.Query, outer)
	if !ok {
		values = o.attach(c, c.pull(v.Query), outer)
	}
	return o.node().Select(append(o.stages[0].Columns(), values...))
}

// matching moves the conditions of a join into the subquery on its right. The left side has the given width.
func (u *unnester) matching(v invocation, width int, on []*planv1.Expr) invocation {
	var added logical.Bindings
	on = logical.Map(on, func(e *planv1.Expr) *planv1.Expr {
		return logical.Rewrite(e, func(part *planv1.Expr) *planv1.Expr {
			switch i, ok := logical.ColumnOf(part); {
			case !ok:
				return nil
			case i >= width:
				return expr.Column(i-width, part.Type)
			}
			return u.subqueries.Parameter(&added, part)
		})
	})
	v.Parameters = slices.Concat(v.Parameters, added.Parameters)
	v.arguments = slices.Concat(v.arguments, added.Arguments)
	return v.over(u.filter(v.Query, on))
}

// join removes the subqueries from the conditions of a join.
func (u *unnester) join(n *logical.Node) *logical.Node {
	columns := n.Columns()
	for range n.Inputs {
		mirror, moved := mirrored(u.evaluateOnRight(n))
		n = mirror
		columns = logical.Substitute(columns, moved)
	}
	return u.evaluateOnPairs(n).Select(columns)
}

// evaluateOnRight evaluates subqueries before a join, for the rows of its right side. It does so if they give the join its only key,
// and for an outer join also if they cannot fail.
func (u *unnester) evaluateOnRight(n *logical.Node) *logical.Node {
	width := n.Inputs[0].Width()
	isKey := func(e *planv1.Expr) bool {
		_, ok := asKey(e, func(column int) bool { return column < width })
		return ok
	}
	hasKey := slices.ContainsFunc(n.Exprs, func(e *planv1.Expr) bool { return isKey(e) && !logical.HasSubquery(e) })
	rows := u.outerRows(n.Inputs[1])
	result := *n
	result.Exprs = logical.Map(n.Exprs, func(e *planv1.Expr) *planv1.Expr {
		isOnlyKey := !hasKey && isKey(e)
		return logical.Rewrite(e, func(part *planv1.Expr) *planv1.Expr {
			early := isOnlyKey && !isConstant(part) || !isInner(n) && u.isSafeSubquery(part)
			if !early || !usesOnly(part, width, n.Width()) {
				return nil
			}
			return shift(rows.evaluate(shift(part, -width), nil, part == e), width)
		})
	})
	return result.With(n.Inputs[0], rows.node())
}

func shift(e *planv1.Expr, distance int) *planv1.Expr {
	return logical.Shift([]*planv1.Expr{e}, distance)[0]
}

func (u *unnester) isSafeSubquery(e *planv1.Expr) bool {
	id, arguments, ok := expr.SubqueryOf(e)
	return ok && !anyRisky(arguments) && !hasRisks(u.counted(u.body(u.subqueries.All[id])))
}

// evaluateOnPairs evaluates subqueries for the pairs that the other conditions of a join let pass.
func (u *unnester) evaluateOnPairs(n *logical.Node) *logical.Node {
	switch {
	case !hasSubqueries(n):
		return n
	case isInner(n):
		plain := *n
		var nested []*planv1.Expr
		nested, plain.Exprs = partition(n.Exprs, logical.HasSubquery)
		return u.filter(&plain, nested)
	case isLookup(n):
		return u.refuse(n, refusal.Unsupported(n.Offset, "this subquery in the ON of LEFT JOIN lookup", "move it to a view, and look that view up"))
	case !n.Outer()[0]:
		mirror, columns := mirrored(n)
		return u.evaluateOnPairs(mirror).Select(columns)
	case !n.Outer()[1]:
		return u.outerRows(n.Inputs[0]).joinRows(u.partners(n), true)
	}
	n = n.With(shareable(n.Inputs[0], 2), shareable(n.Inputs[1], 2))
	mirror, _ := mirrored(n)
	lefts := u.outerRows(n.Inputs[0]).joinRows(u.partners(n), true)
	rights := u.outerRows(n.Inputs[1])
	rights.exclude(u.partners(mirror))
	unmatched := rights.node().Select(append(nullsLike(n.Inputs[0].Columns()), n.Inputs[1].Columns()...))
	return logical.UnionOf(n.Types, lefts, unmatched)
}

// partners returns the right side of a join as a subquery of the left side.
func (u *unnester) partners(n *logical.Node) invocation {
	return u.matching(invocation{Subquery: logical.Subquery{Query: n.Inputs[1], Offset: n.Offset}}, n.Inputs[0].Width(), n.Exprs)
}
