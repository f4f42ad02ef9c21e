package plan

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// outerRows are the rows for which subqueries are evaluated. Each subquery adds a stage, with further columns or fewer rows.
type outerRows struct {
	*unnester
	stages []*logical.Node
	// filtered is the last stage that has removed rows.
	filtered int
	known    []evaluation
}

// guard has the conditions under which a part of an expression is evaluated.
type guard []*planv1.Expr

func (g guard) and(test string, e *planv1.Expr) guard {
	return append(slices.Clip(g), logical.Apply(test, e))
}

// evaluation is a subquery with its result, which is valid wherever the guard holds.
type evaluation struct {
	placeholder, result *planv1.Expr
	guard               guard
	onlyTruth           bool
}

// invocation is a subquery whose body and arguments have no further subqueries.
type invocation struct {
	logical.Subquery
	arguments []*planv1.Expr
	guard     guard
}

func (v invocation) over(query *logical.Node) invocation {
	v.Query = query
	return v
}

func (v invocation) bindings() logical.Bindings {
	return logical.Bindings{Parameters: v.Parameters, Arguments: v.arguments}
}

func (u *unnester) outerRows(n *logical.Node) *outerRows {
	o := &outerRows{unnester: u}
	o.advance(n)
	return o
}

func (o *outerRows) node() *logical.Node { return o.stages[len(o.stages)-1] }

func (o *outerRows) advance(n *logical.Node) { o.stages = append(o.stages, shareable(o.counted(n), 1)) }

// require keeps the rows for which a condition is true.
func (o *outerRows) require(e *planv1.Expr) {
	switch {
	case o.err != nil:
	case o.hasUse(e, logical.Exists), o.isMembership(e):
		v := o.invoke(e, nil)
		if v.Use == logical.Some {
			v.Query = v.Query.Where(v.Test)
		}
		c := o.correlate(v)
		o.attach(c, c.distinct(c.pullRows(v.Query)), false)
	case expr.Name(e) == "not" && o.hasUse(logical.Arguments(e)[0], logical.Exists):
		o.exclude(o.invoke(logical.Arguments(e)[0], nil))
	default:
		e = o.evaluate(e, nil, true)
		o.advance(o.node().Where(e))
	}
	o.filtered = len(o.stages) - 1
}

func (u *unnester) hasUse(e *planv1.Expr, use logical.Use) bool {
	id, _, ok := expr.SubqueryOf(e)
	return ok && u.subqueries.All[id].Use == use
}

// isMembership reports whether e is an IN or ANY that has to look at all rows of its subquery.
func (u *unnester) isMembership(e *planv1.Expr) bool {
	id, _, _ := expr.SubqueryOf(e)
	return u.hasUse(e, logical.Some) && extremes[expr.Name(u.subqueries.All[id].Test)] == nil
}

// exclude keeps the rows without a partner. The others may have several partners, so this needs no domain of its own.
func (o *outerRows) exclude(v invocation) {
	c := o.correlate(v)
	p := c.pullRows(v.Query)
	if c.isKeyed(p, nil) {
		p = c.distinct(p)
	}
	found := o.attach(c, marked(p), true)[0]
	o.advance(o.node().Where(logical.Apply("is null", found)))
}

// evaluate returns e without subqueries. If onlyTruth is set, the result may be false where e is null.
func (o *outerRows) evaluate(e *planv1.Expr, g guard, onlyTruth bool) *planv1.Expr {
	if !logical.HasSubquery(e) {
		return e
	}
	if _, _, ok := expr.SubqueryOf(e); ok {
		return o.subquery(e, g, onlyTruth)
	}
	name := expr.Name(e)
	all := slices.Clone(logical.Arguments(e))
	for i, argument := range all {
		switch {
		case name == "case" && i%2 == 1:
			all[i] = o.evaluate(argument, g.and("is true", all[i-1]), onlyTruth)
			g = g.and("is not true", all[i-1])
		case name == "case":
			all[i] = o.evaluate(argument, g, onlyTruth || i < len(all)-1)
		case undecided[name] != "":
			all[i] = o.evaluate(argument, g, onlyTruth && name != "coalesce")
			g = g.and(undecided[name], all[i])
		default:
			all[i] = o.evaluate(argument, g, false)
		}
	}
	return withArguments(e, all...)
}

// undecided has the test that an argument must pass for a function to evaluate the next one.
var undecided = map[string]string{"and": "is not false", "or": "is not true", "coalesce": "is null"}

func (o *outerRows) subquery(e *planv1.Expr, g guard, onlyTruth bool) (result *planv1.Expr) {
	if o.err != nil {
		return logical.Null(e.Type)
	}
	for _, k := range o.known {
		if logical.Equal(k.placeholder, e) && (onlyTruth || !k.onlyTruth) && slices.Equal(k.guard, g[:min(len(g), len(k.guard))]) {
			return k.result
		}
	}
	switch v := o.invoke(e, g); v.Use {
	case logical.Scalar:
		result = logical.Relabel(o.scalar(v), e.Type)
	case logical.Exists:
		result = o.exists(v)
	default:
		result = o.some(v, onlyTruth)
	}
	if logical.Size(maxParts, result) > maxParts {
		o.err = cmp.Or(o.err, tooManySubqueries())
		return logical.Null(e.Type)
	}
	o.known = append(o.known, evaluation{e, result, g, onlyTruth})
	return result
}

func (o *outerRows) invoke(placeholder *planv1.Expr, g guard) invocation {
	id, arguments, _ := expr.SubqueryOf(placeholder)
	q := o.subqueries.All[id]
	v := invocation{Subquery: *q, guard: g}
	for _, e := range arguments {
		e = o.evaluate(e, g, false)
		if len(g) > 0 && isRisky(e) { // a join computes its keys for all rows
			e = logical.When(allTrue(g), e)
		}
		v.arguments = append(v.arguments, e)
	}
	return v.over(o.counted(o.body(q)))
}

func (o *outerRows) exists(v invocation) *planv1.Expr {
	c := o.correlate(v)
	return logical.Apply("is not null", o.attach(c, marked(c.distinct(c.pullRows(v.Query))), true)[0])
}

// scalar counts the rows of a subquery, unless a key proves that there is at most one.
func (o *outerRows) scalar(v invocation) *planv1.Expr {
	c := o.correlate(v)
	if values, ok := o.attachAsOf(c, v.Query, true); ok {
		return values[0]
	}
	p := c.pull(v.Query)
	if p.hasDefault || c.isUnique(p) {
		return o.attach(c, p, true)[0]
	}
	both := o.attach(c, c.aggregate(summary(v.Query, "min", "count"), p), true)
	return expr.OnlyRow(both[0], both[1])
}

// summary returns some aggregates over the first column of a node.
func summary(n *logical.Node, names ...string) logical.Aggregate {
	calls := logical.Map(names, func(name string) *planv1.AggregateCall { return expr.PlannedAggregate(name, n.Types[0]) })
	return logical.Aggregate{Calls: calls, Label: subqueryLabel}
}

const subqueryLabel = "subquery"

// attach joins the rows with a subquery, and returns the subquery's columns. If outer is set, rows without a partner stay.
func (o *outerRows) attach(c *correlation, p pulled, outer bool) []*planv1.Expr {
	if c.guarded && anyRisky(p.conditions) {
		p = c.withDomain(p)
	}
	outer = (outer || p.hasDefault) && !p.hasOneRow()
	if outer && !p.hasDefault {
		p = p.padded()
	}
	p = p.shifted(o.node().Width())
	conditions := c.Fill(p.conditions...)
	if p.domain != nil {
		conditions = append(conditions, identical(c.domainValues(), p.domain)...)
	}
	o.advance(joinNodes(o.node(), p.node, [2]bool{outer}, conditions))
	return c.Fill(p.values...)
}

// joinNodes joins two nodes. An inner join with one empty row is only a filter.
func joinNodes(left, right *logical.Node, outer [2]bool, conditions []*planv1.Expr) *logical.Node {
	switch {
	case outer != [2]bool{}:
	case isUnit(right):
		return left.Where(conditions...)
	case isUnit(left):
		return right.Where(conditions...)
	}
	return logical.Node{Op: logical.Join{Outer: outer}, Exprs: conditions}.With(left, right)
}

func isUnit(n *logical.Node) bool {
	values, _ := n.Op.(logical.Values)
	return len(values.Rows) == 1 && n.Width() == 0 || logical.Is[logical.Shared](n) && isUnit(n.Inputs[0])
}
