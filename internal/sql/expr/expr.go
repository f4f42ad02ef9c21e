// Package expr has the table of functions, resolves calls as PostgreSQL does, and compiles expressions and aggregates.
//
// Errors of building an expression are *refusal.Error without a position, and errors of evaluating one are *value.Error.
package expr

import (
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Column returns a reference to a column of the row.
func Column(i int, t *planv1.Type) *planv1.Expr {
	return &planv1.Expr{Type: t, Node: &planv1.Expr_Column{Column: uint32(i)}}
}

// Constant returns an expression that has a fixed value.
func Constant(v value.Value, t *planv1.Type) *planv1.Expr {
	return &planv1.Expr{Type: t, Node: &planv1.Expr_Constant{Constant: value.AppendRow(nil, value.Row{v})}}
}

// ConstantValue returns the value of a constant.
func ConstantValue(e *planv1.Expr) (value.Value, bool) {
	row, err := value.DecodeRow(nil, string(e.GetConstant()))
	if err != nil || len(row) != 1 {
		return value.Value{}, false
	}
	return row[0], true
}

func newCall(number uint32, t *planv1.Type, args ...*planv1.Expr) *planv1.Expr {
	return &planv1.Expr{Type: t, Node: &planv1.Expr_Call{Call: &planv1.Call{Function: number, Arguments: args}}}
}

func kindOf(e *planv1.Expr) planv1.Kind { return e.GetType().GetKind() }

func arguments(e *planv1.Expr) []*planv1.Expr { return e.GetCall().GetArguments() }

// functionOf returns the function that an expression calls, or nil.
func functionOf(e *planv1.Expr) *function {
	if IsNow(e) {
		return nowFunction
	}
	return byNumber[e.GetCall().GetFunction()]
}

// Name returns the name of the function or operator that an expression calls, such as "and", "=", "cast" or "lower", or else "".
func Name(e *planv1.Expr) string {
	if f := functionOf(e); f != nil {
		return f.name
	}
	return ""
}

// Equality returns the sides of a condition that is true exactly if value.AppendKey gives equal bytes for them, and, unless nullsMatch
// is set, they are not NULL.
func Equality(e *planv1.Expr) (left, right *planv1.Expr, nullsMatch, ok bool) {
	if !hasTrait(e, matchesKeys) {
		return nil, nil, false, false
	}
	return arguments(e)[0], arguments(e)[1], hasTrait(e, lenient), true
}

// MayFail reports whether an expression may return an error for some row. Limits of the nodes do not count.
func MayFail(e *planv1.Expr) bool {
	f, args := functionOf(e), arguments(e)
	switch {
	case f == nil, IsNow(Root(e)):
		return false
	case f.traits&(orders|equates) != 0 && len(args) == 2 && IsNow(Root(args[1])):
		return MayFail(Root(args[0])) // an overflow of the row's time must not keep this condition from bounding a join
	case slices.ContainsFunc(args, MayFail):
		return true
	case f.number == castNumber || f.number == assignNumber:
		return castMayFail(args[0].Type, e.Type, f.number == castNumber)
	case f.traits&orders != 0:
		return value.Has(args[0].Type, enum)
	case f.number == anyNumber || f.number == allNumber:
		return MayFail(elementTest(args))
	}
	return f.traits&total == 0 && !isSafeCall(e)
}

// isSafeCall reports whether the constants of a call rule out the function's errors.
func isSafeCall(e *planv1.Expr) bool {
	args := arguments(e)
	if len(args) == 0 {
		return false
	}
	last, constant := collatedConstant(args[len(args)-1])
	switch f := functionOf(e); {
	case f.has(safePattern):
		return constant && !strings.HasSuffix(last.Text(), `\`)
	case f.has(safeDivisor):
		return constant && last.Int() > 0
	case f.has(safeCount):
		return len(args) == 2 || constant && last.Int() > 0
	case f.has(makesJSON):
		parses := kindOf(e) == jsonb && slices.ContainsFunc(args, func(arg *planv1.Expr) bool { return value.Has(arg.Type, jsonText) })
		return !parses && (!f.has(pairsKeys) || hasConstantKeys(args))
	}
	return false
}

// FiltersNulls reports whether a condition cannot be true if one of its arguments is NULL, unless that argument is a constant.
func FiltersNulls(e *planv1.Expr) bool { return hasTrait(e, filtersNulls) }

// OnlyOverflows reports whether a call itself fails only beyond the 131,072 digits of a numeric.
func OnlyOverflows(e *planv1.Expr) bool { return hasTrait(e, onlyOverflows) }

// IsPlaceholder reports whether the planner replaces a call, which therefore cannot be evaluated.
func IsPlaceholder(e *planv1.Expr) bool { return hasTrait(e, placeholder) }

// Orders reports whether a call depends on the order of the type of its first argument.
func Orders(e *planv1.Expr) bool {
	return hasTrait(e, orders) || isQuantifier(e) && Orders(elementTest(arguments(e)))
}

// UsesOperatorClass reports whether PostgreSQL compares the first argument of a call without looking up an operator by its name.
func UsesOperatorClass(e *planv1.Expr) bool {
	return hasTrait(e, orders|equates) && (hasTrait(e, skipsNulls) || value.IsContainer(arguments(e)[0].Type))
}

// MakesJSON reports whether a call converts its arguments to JSON.
func MakesJSON(e *planv1.Expr) bool { return hasTrait(e, makesJSON) }

// NotNull reports whether an expression is never NULL, given the columns that are never NULL.
func NotNull(e *planv1.Expr, column func(int) bool) bool {
	if node, ok := e.GetNode().(*planv1.Expr_Column); ok {
		return column(int(node.Column))
	}
	f, args := functionOf(e), arguments(e)
	switch {
	case f == nil:
		v, _ := ConstantValue(e)
		return !v.IsNull()
	case f.traits&neverNull != 0:
		return true
	case f.traits&nullable != 0 || f.name == "cast" && (kindOf(args[0]) == jsonb || kindOf(e) == timeOfDay):
		return false
	case f.has(skipsNulls):
		return slices.ContainsFunc(args, func(arg *planv1.Expr) bool { return NotNull(arg, column) })
	}
	for i, arg := range args {
		if !isCondition(f.name, i, len(args)) && !NotNull(arg, column) {
			return false
		}
	}
	return true
}

// isCondition reports whether the argument i of a call is a condition of CASE.
func isCondition(name string, i, count int) bool { return name == "case" && i%2 == 0 && i < count-1 }

func refuse(code, format string, args ...any) *refusal.Error {
	return refusal.At(-1, code, format, args...)
}

func unsupported(construct, hint string) error { return refusal.Unsupported(-1, construct, hint) }
