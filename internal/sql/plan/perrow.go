package plan

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// perRow replaces the subqueries of a node that only expand their outer row with calls, which need no state (rule Q120).
//
//	(SELECT max(x) FROM unnest(t.tags) x)  →  per_row(t.tags)
func (u *unnester) perRow(n *logical.Node) *logical.Node {
	if !hasSubqueries(n) || !u.insidePerRow && !n.Reads(func(t *logical.Table) bool { return t.Endpoint.Connector != logical.Postgres }) {
		return n
	}
	result := *n
	result.Exprs = logical.Map(n.Exprs, u.withPerRowCalls)
	if logical.Is[logical.Lateral](n) {
		return u.lateralPerRow(&result)
	}
	return &result
}

func (u *unnester) withPerRowCalls(e *planv1.Expr) *planv1.Expr {
	if !logical.HasSubquery(e) {
		return e
	}
	e = withArguments(e, logical.Map(logical.Arguments(e), u.withPerRowCalls)...)
	if _, _, ok := expr.SubqueryOf(e); ok && !u.hasUse(e, logical.AllRows) {
		if calls := u.perRowCalls(e); calls != nil {
			return logical.Relabel(calls[0], e.Type)
		}
	}
	return e
}

// lateralPerRow turns a lateral join into a projection, or else returns n.
func (u *unnester) lateralPerRow(n *logical.Node) *logical.Node {
	calls := u.perRowCalls(n.Exprs[0])
	if calls == nil {
		return n
	}
	in, found, values := n.Inputs[0], calls[:1], calls[1:]
	on := conjuncts(u.inline(n.Exprs[1:], slices.Concat(in.Columns(), values)))
	switch conditions := conjuncts(found, on); {
	case !n.Op.(logical.Lateral).Outer:
		in = u.filter(in, conditions)
	case len(on) > 0:
		values = logical.Map(values, func(e *planv1.Expr) *planv1.Expr { return logical.When(allTrue(conditions), e) })
	}
	return in.Select(slices.Concat(in.Columns(), values))
}

// perRowCalls returns the value of a subquery, or nil if the subquery needs a join. For a lateral subquery, it returns whether there
// is a row, and then each column of that row.
func (u *unnester) perRowCalls(placeholder *planv1.Expr) []*planv1.Expr {
	id, arguments, _ := expr.SubqueryOf(placeholder)
	q := u.subqueries.All[id]
	calls, known := u.calls[q]
	if !known {
		calls = u.perRowPlanner().planPerRow(q)
		u.calls[q] = calls
	}
	if calls == nil || slices.Contains(calls, nil) || expr.HasNow(placeholder) {
		return nil
	}
	return logical.Bindings{Parameters: q.Parameters, Arguments: arguments}.Fill(calls...)
}

// perRowPlanner returns an unnester for the inside of a subquery. Its errors and its work do not count for the outer query.
func (u *unnester) perRowPlanner() *unnester {
	if u.insidePerRow {
		return u
	}
	inner := newRewriter(u.script).subqueryRemover
	inner.budget = maxCopied
	inner.insidePerRow = true
	return inner
}

// planPerRow is like perRowCalls, but the arguments are parameters, and each call that is impossible is nil.
func (u *unnester) planPerRow(q *logical.Subquery) []*planv1.Expr {
	if q.Query.Any(logical.Is[logical.Scan]) {
		return nil
	}
	n := u.counted(u.body(q))
	if u.err != nil || !expandsOuterRow(chainOf(n)) {
		return nil
	}
	switch {
	case q.Use == logical.Scalar:
		return []*planv1.Expr{u.perRowCall(n, n.Column(0), false)}
	case q.Use == logical.Some:
		return []*planv1.Expr{u.perRowCall(n, q.Test, true)}
	case q.Use == logical.Exists:
		return []*planv1.Expr{u.hasRow(n)}
	case !earlyFacts(n).isUnique(nil):
		return nil
	}
	columns := logical.Map(n.Columns(), func(e *planv1.Expr) *planv1.Expr { return u.perRowCall(n, e, false) })
	return slices.Insert(columns, 0, u.hasRow(n))
}

func (u *unnester) hasRow(n *logical.Node) *planv1.Expr {
	e := u.perRowCall(withoutColumns(n), logical.True(), true)
	if e.GetCall() == nil {
		return e
	}
	return logical.Apply("is true", e)
}

// chainOf returns the nodes of a query from the bottom up, if it begins with one empty row and has no other input.
func chainOf(n *logical.Node) (chain []*logical.Node) {
	for ; len(n.Inputs) == 1; n = n.Inputs[0] {
		chain = append(chain, n)
	}
	if !isUnit(n) {
		return nil
	}
	slices.Reverse(chain)
	return chain
}

// expandsOuterRow reports whether the first function of a chain reads the outer row. Otherwise a join computes its rows only once.
func expandsOuterRow(chain []*logical.Node) bool {
	first := slices.IndexFunc(chain, logical.Is[logical.Expand])
	return slices.ContainsFunc(chain[:first+1], func(n *logical.Node) bool {
		return logical.Is[logical.Project](n) && slices.ContainsFunc(n.Exprs, isCorrelated)
	})
}

// perRowCall returns [expr.PerRow] for an expression over a chain, or nil if the chain has something that such a call cannot compute.
func (u *unnester) perRowCall(n *logical.Node, result *planv1.Expr, isAny bool) *planv1.Expr {
	chain := chainOf(narrowQuery(u.push(u.lift(n.Select([]*planv1.Expr{result})), nil)))
	if len(chain) == 0 || !every(chain, u.runsPerRow) {
		return nil
	}
	if len(chain) == 1 && logical.Is[logical.Project](chain[0]) { // the result needs none of the aggregates
		return chain[0].Exprs[0]
	}
	var parameters []*planv1.Expr
	for _, step := range chain {
		logical.AnyPart(func(e *planv1.Expr) bool {
			if expr.ParameterOf(e) >= 0 {
				logical.Intern(&parameters, e)
			}
			return false
		}, step.Computed()...)
	}
	body := perRowBody(chain, parameters)
	e, err := expr.PerRow(body, isAny, result.Type, parameters)
	if err != nil || proto.Size(body) > maxPlanBytes {
		return nil
	}
	return e
}

func (u *unnester) runsPerRow(n *logical.Node) bool {
	if op, ok := n.Op.(logical.Aggregate); ok {
		return !slices.ContainsFunc(op.Calls, isDelegatedExtreme)
	}
	if top, ok := n.Op.(logical.Top); ok {
		session, _ := value.NewSession(u.script.Session) // the binder has checked it
		return top.Ranking == planv1.Ranking_RANKING_ROW_NUMBER && !top.EmitsRank &&
			every(top.Order, func(k *planv1.SortKey) bool { return expr.CheckOrder(session, k.Type) == nil })
	}
	isStep := logical.Is[logical.Project](n) || logical.Is[logical.Filter](n) || logical.Is[logical.Expand](n)
	return isStep && logical.Size(maxParts, n.Exprs...) <= maxParts &&
		!slices.ContainsFunc(n.Exprs, expr.HasNow) && !slices.ContainsFunc(n.Exprs, logical.Delegates)
}

func perRowBody(chain []*logical.Node, parameters []*planv1.Expr) *planv1.Plan {
	body, edge := &planv1.Plan{}, &planv1.Input{}
	finish := func(op *planv1.Operator) {
		op.Inputs = []*planv1.Input{edge}
		body.Operators = append(body.Operators, op)
		edge = &planv1.Input{}
	}
	for _, n := range chain {
		all := parametersAsColumns(n.Computed(), parameters)
		switch op := n.Op.(type) {
		case logical.Aggregate:
			finish(&planv1.Operator{Kind: &planv1.Operator_Aggregate{Aggregate: &planv1.Aggregate{Keys: n.Types[:op.Keys], Calls: op.Calls}}})
		case logical.Top:
			finish(&planv1.Operator{Kind: &planv1.Operator_Top{Top: op.Top}})
		case logical.Expand:
			expand := &planv1.Expand{Calls: all, Ordinality: op.Ordinality, Outer: op.Outer}
			edge.Steps = append(edge.Steps, &planv1.Step{Kind: &planv1.Step_Expand{Expand: expand}})
		case logical.Project:
			edge.Steps = append(edge.Steps, projection(all))
		case logical.Filter:
			edge.Steps = append(edge.Steps, logical.Map(all, filterStep)...)
		case logical.Scan, logical.Values, logical.Repeat, logical.Join, logical.AsOf, logical.Window, logical.Union, logical.Lateral,
			logical.Shared, logical.Named, logical.Hop, logical.Sessions, logical.Clock, logical.ClockRow, logical.Delegate:
			panic(misplaced(n))
		}
	}
	finish(&planv1.Operator{})
	return body
}

// parametersAsColumns returns expressions for a row that has the parameters before its own columns.
func parametersAsColumns(all, parameters []*planv1.Expr) []*planv1.Expr {
	return logical.Map(logical.Shift(all, len(parameters)), func(e *planv1.Expr) *planv1.Expr {
		return logical.Rewrite(e, func(part *planv1.Expr) *planv1.Expr {
			if expr.ParameterOf(part) < 0 {
				return nil
			}
			return expr.Column(logical.Index(parameters, part), part.Type)
		})
	})
}
