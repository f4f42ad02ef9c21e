package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// extremes has, for each operator, the only values of a subquery that ANY needs to test.
var extremes = map[string][]string{"<": {"max"}, "<=": {"max"}, ">": {"min"}, ">=": {"min"}, "<>": {"min", "max"}}

// some evaluates IN and ANY: true if the test is true for a row, or else null if it is null for a row.
func (o *outerRows) some(v invocation, onlyTruth bool) *planv1.Expr {
	if isComparison(v.Test) && expr.Name(v.Test) != "=" {
		return o.byExtremes(v, onlyTruth)
	}
	found := o.exists(v.over(v.Query.Where(v.Test)))
	if onlyTruth || o.isTwoValued(v) {
		return found
	}
	return orNull(found, o.anyNull(v))
}

// isComparison reports whether a test compares an outer value with a value of the subquery, in that order.
func isComparison(e *planv1.Expr) bool {
	return (expr.Name(e) == "=" || extremes[expr.Name(e)] != nil) && isConstant(logical.Arguments(e)[0])
}

// byExtremes evaluates ANY with one aggregate, and so compares no pairs of rows.
func (o *outerRows) byExtremes(v invocation, onlyTruth bool) *planv1.Expr {
	sides := logical.Arguments(v.Test)
	left := v.bindings().Fill(sides[0])[0]
	in := v.Query.Select([]*planv1.Expr{sides[1], logical.Apply("is null", sides[1])})
	all := summary(in, extremes[expr.Name(v.Test)]...)
	nulls := expr.PlannedAggregate("bool_or", v.Test.Type)
	nulls.Column = new(uint32(1))
	all.Calls = slices.Insert(all.Calls, 0, nulls)
	results := o.onlyRow(v.over(logical.New(all, in)))
	tests := logical.Map(results[1:], func(bound *planv1.Expr) *planv1.Expr { return withArguments(v.Test, left, bound) })
	if onlyTruth {
		return logical.Apply("or", tests...)
	}
	hasNull := results[0] // null without rows
	return logical.Apply("and", logical.Apply("is not null", hasNull), orNull(logical.Apply("or", tests...), hasNull))
}

// orNull returns the value of found, but null instead of false if unknown is true.
func orNull(found, unknown *planv1.Expr) *planv1.Expr {
	return logical.Apply("or", found, logical.Apply("and", unknown, logical.Null(found.Type)))
}

// onlyRow returns the columns of a subquery that always has one row.
func (o *outerRows) onlyRow(v invocation) []*planv1.Expr {
	c := o.correlate(v)
	return o.attach(c, c.pull(v.Query), true)
}

// isTwoValued reports whether the test is never null.
func (o *outerRows) isTwoValued(v invocation) bool {
	both := &facts{columns: slices.Concat(earlyFacts(o.node()).columns, earlyFacts(v.Query).columns)}
	test := v.bindings().Fill(logical.Shift([]*planv1.Expr{v.Test}, o.node().Width())...)
	return expr.NotNull(test[0], both.isNotNull)
}

// anyNull returns whether the test is null for a row of the subquery. It compares only pairs of rows of which one has a null.
func (o *outerRows) anyNull(v invocation) *planv1.Expr {
	unknown := logical.Apply("is null", v.Test)
	comparisons := terms("and", v.Test)
	if !every(comparisons, isComparison) {
		return o.exists(v.over(v.Query.Where(unknown)))
	}
	hasNull := func(side int) *planv1.Expr {
		tests := logical.Map(comparisons, func(e *planv1.Expr) *planv1.Expr { return logical.Apply("is null", logical.Arguments(e)[side]) })
		return logical.Apply("or", tests...)
	}
	outside := v.bindings().Fill(hasNull(0))[0]
	if len(comparisons) == 1 {
		nulls := v.Query.Select([]*planv1.Expr{hasNull(1)})
		inside := o.onlyRow(v.over(logical.New(summary(nulls, "bool_or"), nulls)))[0] // null without rows
		return logical.Apply("and", logical.Apply("is not null", inside), logical.Apply("or", inside, outside))
	}
	inside := o.exists(v.over(v.Query.Where(hasNull(1), unknown)))
	v.guard = v.guard.and("is true", outside)
	return logical.Apply("or", inside, logical.Apply("and", outside, o.exists(v.over(v.Query.Where(unknown)))))
}
