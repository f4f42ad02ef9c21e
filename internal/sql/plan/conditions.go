package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// maxCompared limits the number of terms that are compared with each other.
const maxCompared = 200

// terms returns the operands of nested ANDs or ORs.
func terms(operator string, all ...*planv1.Expr) (flat []*planv1.Expr) {
	for _, e := range all {
		if expr.Name(e) == operator {
			flat = append(flat, terms(operator, logical.Arguments(e)...)...)
		} else {
			flat = append(flat, e)
		}
	}
	return flat
}

// conjuncts splits conditions at AND, factors OR, and puts the parts that may fail last.
func conjuncts(conditions ...[]*planv1.Expr) []*planv1.Expr {
	var all []*planv1.Expr
	for _, e := range terms("and", slices.Concat(conditions...)...) {
		if v, ok := expr.ConstantValue(e); !ok || !v.Bool() {
			all = append(all, factor(e)...)
		}
	}
	failing, safe := partition(withoutRepeats(all), expr.MayFail)
	return append(safe, failing...)
}

func withoutRepeats(all []*planv1.Expr) (distinct []*planv1.Expr) {
	if len(all) > maxCompared {
		return all
	}
	for _, e := range all {
		logical.Intern(&distinct, e)
	}
	return distinct
}

// factor turns (a AND b) OR (a AND c) into a, (b OR c). A term that may fail stays after the terms that guard it, unless it
// could be the key of a join.
func factor(e *planv1.Expr) []*planv1.Expr {
	branches := logical.Map(terms("or", e), func(branch *planv1.Expr) []*planv1.Expr { return terms("and", branch) })
	if len(branches) < 2 || len(branches[0]) > maxCompared {
		return []*planv1.Expr{e}
	}
	common, _ := partition(branches[0], func(term *planv1.Expr) bool {
		a, b, _, isEquality := expr.Equality(term)
		movable := !expr.MayFail(term) || isEquality && !isConstant(a) && !isConstant(b)
		return movable && every(branches, func(branch []*planv1.Expr) bool { return logical.Index(branch, term) >= 0 })
	})
	if len(common) == 0 {
		return []*planv1.Expr{e}
	}
	var rests []*planv1.Expr
	for _, branch := range branches {
		_, rest := partition(branch, func(term *planv1.Expr) bool { return logical.Index(common, term) >= 0 })
		if len(rest) == 0 {
			return common
		}
		rests = append(rests, logical.Apply("and", rest...))
	}
	return append(common, logical.Apply("or", rests...))
}

// allTrue combines conditions. Unlike AND, the result does not evaluate a condition that may fail after one that was null.
func allTrue(conditions []*planv1.Expr) *planv1.Expr {
	if len(conditions) == 0 {
		return nil
	}
	last := len(conditions) - 1
	if !slices.ContainsFunc(conditions[1:], expr.MayFail) {
		return logical.Apply("and", conditions...)
	}
	guards := logical.Map(conditions[:last], func(e *planv1.Expr) *planv1.Expr { return logical.Apply("is true", e) })
	return logical.Apply("and", append(guards, conditions[last])...)
}

func partition[T any](all []T, f func(T) bool) (yes, no []T) {
	for _, element := range all {
		if f(element) {
			yes = append(yes, element)
		} else {
			no = append(no, element)
		}
	}
	return yes, no
}

// usesOnly reports whether all columns of e are at least `from` and less than `to`.
func usesOnly(e *planv1.Expr, from, to int) bool {
	return every(logical.Used(e), func(i int) bool { return from <= i && i < to })
}

// nonNull returns columns that are not null wherever all conditions are true.
func nonNull(conditions []*planv1.Expr) (columns []int) {
	for _, e := range conditions {
		operands := []*planv1.Expr{e}
		if expr.FiltersNulls(e) {
			operands = logical.Arguments(e)
		}
		for _, operand := range terms("*", operands...) { // a product is null if a factor is
			if i, ok := logical.ColumnOf(logical.Uncast(operand)); ok {
				columns = append(columns, i)
			}
		}
	}
	return columns
}
