package plan

import (
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// latestRow is a subquery that selects the latest row of a key up to a time of the outer row.
type latestRow struct {
	logical.AsOf
	rows pulled
	// `leading` has the first columns of each input of the join, over the outer row and over the node of `rows`.
	leading [2][]*planv1.Expr
}

// attachAsOf is like attach, if a subquery can become an as-of join (rule Q93).
//
//	p, LATERAL (r WHERE r.k = p.k AND r.at <= p.at ORDER BY r.at DESC LIMIT 1)  →  p AsOf r WHERE r.at IS NOT NULL
//
// Unlike an ordinary join, that one can drop old versions.
func (o *outerRows) attachAsOf(c *correlation, query *logical.Node, outer bool) (values []*planv1.Expr, ok bool) {
	var above []*logical.Node
	for logical.Is[logical.Project](query) || logical.Is[logical.Filter](query) || logical.Is[logical.Shared](query) {
		above = append(above, query)
		query = query.Inputs[0]
	}
	isStream := func(t *logical.Table) bool { return !t.Changes }
	if !o.node().Reads(isStream) && !query.Reads(isStream) || hasParameters(o.node()) {
		return nil, false
	}
	latest := c.asLatestRow(query)
	if latest == nil {
		return nil, false
	}
	left, lefts := withLeading(o.node(), latest.leading[0])
	right, rights := withLeading(latest.rows.node, latest.leading[1])
	joined := logical.New(latest.AsOf, left, right)
	joined = joined.Select(append(lefts, logical.Shift(append(rights, right.Column(latest.Keys)), left.Width())...))

	values = logical.Shift(latest.rows.values, len(lefts))
	conditions := []*planv1.Expr{logical.Apply("is not null", joined.Column(joined.Width()-1))}
	for _, n := range slices.Backward(above) {
		if logical.Is[logical.Project](n) {
			values = c.inline(n.Exprs, values)
		} else {
			conditions = append(conditions, c.inline(n.Exprs, values)...)
		}
	}
	if !outer {
		o.advance(joined.Where(c.Fill(conditions...)...))
		return c.Fill(values...), true
	}
	o.advance(joined)
	return c.Fill(logical.Map(values, func(e *planv1.Expr) *planv1.Expr {
		if isColumn(e) && len(conditions) == 1 {
			return e
		}
		return logical.When(allTrue(conditions), e)
	})...), true
}

func hasParameters(n *logical.Node) bool {
	return n.Any(func(below *logical.Node) bool { return slices.ContainsFunc(below.Exprs, isCorrelated) })
}

// withLeading returns a projection that begins with some expressions, and the columns of n in that projection.
func withLeading(n *logical.Node, leading []*planv1.Expr) (*logical.Node, []*planv1.Expr) {
	columns := logical.Map(n.Columns(), func(e *planv1.Expr) *planv1.Expr { return expr.Column(logical.Intern(&leading, e), e.Type) })
	return n.Select(leading), columns
}

// asLatestRow returns nil unless a node is a top of one row, which only equalities and one bound on its time tie to the outer row.
func (c *correlation) asLatestRow(n *logical.Node) *latestRow {
	top, ok := n.Op.(logical.Top)
	if !ok || !selectsLastRow(top) || c.guarded && hasRisks(n) {
		return nil
	}
	l := &latestRow{rows: c.pull(n.Inputs[0])}
	keys, bounds := partition(l.rows.conditions, func(e *planv1.Expr) bool { return expr.Name(e) == "=" && c.innerSide(e) >= 0 })
	if len(bounds) != 1 || l.rows.hasDefault || hasParameters(l.rows.node) {
		return nil
	}
	for _, e := range keys {
		inner := c.innerSide(e)
		l.add(logical.Arguments(e)[1-inner], logical.Arguments(e)[inner])
	}
	l.Keys = len(keys)
	if !l.addBound(bounds[0], l.rows.values[top.Order[0].Column]) {
		return nil
	}
	session, _ := value.NewSession(c.script.Session) // the binder has checked it
	for _, k := range top.Order[1:] {
		tie := l.rows.values[k.Column]
		if expr.CheckOrder(session, k.Type) != nil || value.Has(k.Type, planv1.Kind_KIND_ENUM) || isRisky(tie) {
			return nil
		}
		l.Ties = append(l.Ties, &planv1.SortKey{Column: uint32(len(l.leading[1])), Type: k.Type, Descending: k.Descending, NullsFirst: k.NullsFirst})
		l.leading[1] = append(l.leading[1], tie)
	}
	l.leading[0] = c.Fill(l.leading[0]...)
	if slices.ContainsFunc(slices.Concat(l.leading[:]...), func(e *planv1.Expr) bool { return isCorrelated(e) || expr.HasNow(e) }) {
		return nil
	}
	return l
}

func selectsLastRow(top logical.Top) bool {
	isOneRow := top.Ranking == planv1.Ranking_RANKING_ROW_NUMBER && top.GetLimit() == 1 && top.Offset == 0 && len(top.Partition) == 0
	return isOneRow && !top.EmitsRank && len(top.Order) > 0 && top.Order[0].Descending
}

func (l *latestRow) add(outer, inner *planv1.Expr) {
	l.leading[0] = append(l.leading[0], outer)
	l.leading[1] = append(l.leading[1], inner)
}

// addBound adds the times, and reports whether a condition is an upper bound for the value by which the rows are ordered.
func (l *latestRow) addBound(e, order *planv1.Expr) bool {
	name := expr.Name(e)
	if !slices.Contains([]string{"<", "<=", ">", ">="}, name) {
		return false
	}
	inner, outer := logical.Arguments(e)[0], logical.Arguments(e)[1]
	if name[0] == '>' {
		inner, outer = outer, inner
	}
	l.add(outer, inner)
	l.Strict = len(name) == 1
	isTime := expr.IsMoment(inner.Type) && inner.Type.Kind == outer.Type.Kind || logical.IsInteger(inner.Type) && logical.IsInteger(outer.Type)
	if order.Type.Kind == planv1.Kind_KIND_DATE && inner.Type.Kind != order.Type.Kind && expr.Name(inner) == "cast" {
		inner = logical.Arguments(inner)[0] // midnights have the order of their dates
	}
	return isTime && isConstant(outer) && logical.Equal(inner, order)
}

// pushIntoAsOf moves conditions only to the left side. On the right they would uncover earlier versions.
func (r *rewriter) pushIntoAsOf(n *logical.Node, conditions []*planv1.Expr) *logical.Node {
	moved, kept := divide(conditions, func(e *planv1.Expr) bool { return !isCorrelated(e) && usesOnly(e, 0, n.Inputs[0].Width()) })
	return n.With(r.push(n.Inputs[0], moved), r.push(n.Inputs[1], nil)).Where(kept...)
}

func pruneAsOf(n logical.Node, op logical.AsOf, needed columnSet) (*logical.Node, columnSet) {
	width := n.Inputs[0].Width()
	needed = setOf(needed, logical.Range(op.Keys+1), columnSet(logical.Range(op.Keys+1+len(op.Ties))).shift(width))
	left, right := needed.cut(width)
	return n.With(narrow(n.Inputs[0], left), narrow(n.Inputs[1], right)), needed
}

// timeAsOf ends the rows whose time both sides have passed.
func (f *facts) timeAsOf(n *logical.Node, op logical.AsOf, left, right *facts, final bool) {
	at, floor := n.Column(op.Keys), lower(left.times[op.Keys].floor, right.times[op.Keys].floor)
	if floor == nil {
		return
	}
	f.expiry = &planv1.Expiry{Horizons: []*planv1.Horizon{{Floor: floor, Time: at}}, Final: final && left.appends}
	open := left.times.withoutFloors().assume(at, floor)
	open.lowerTo(left.times)
	copy(f.times, open)
}

func asOfOperator(n *logical.Node, op logical.AsOf) *planv1.AsOf {
	sides := logical.Map(n.Inputs, func(in *logical.Node) *planv1.JoinSide {
		return &planv1.JoinSide{Width: uint32(in.Width()), Keys: in.Columns()[:op.Keys]}
	})
	sides[0].Outer = true
	return &planv1.AsOf{Join: &planv1.Join{Left: sides[0], Right: sides[1]}, Strict: op.Strict, Ties: op.Ties}
}

func (d *described) asOf(a *planv1.AsOf, left, right side) {
	rights, keys := primed(right.columns, left.columns), len(a.Join.Left.Keys)
	conditions := logical.Map(logical.Range(keys), func(i int) string { return left.columns[i] + " = " + rights[i] })
	operator := " >= "
	if a.Strict {
		operator = " > "
	}
	d.summary = "as-of join ON " + strings.Join(append(conditions, left.columns[keys]+operator+rights[keys]), " AND ") + orderBy(a.Ties, rights)
	d.columns = [][]string{slices.Concat(left.columns, rights)}
	d.key = list(left.columns[:keys])
	if d.Expiry != nil {
		d.state = "the recent rows of both sides, and the latest right row of each key; bounded by event time and the keys"
		return
	}
	d.keeps("the rows of both sides", d.grows)
	if d.grows {
		d.warnings = append(d.warnings, `the join keeps the rows of an unbounded input for ever; declare both times as "event-time"`)
	}
}
