package logical

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Equal reports whether two expressions are the same.
func Equal(a, b *planv1.Expr) bool {
	if a == b {
		return true
	}
	i, _ := ColumnOf(a)
	j, _ := ColumnOf(b)
	return i == j && a.GetCall().GetFunction() == b.GetCall().GetFunction() && bytes.Equal(a.GetConstant(), b.GetConstant()) &&
		slices.EqualFunc(Arguments(a), Arguments(b), Equal) && (a.Type == b.Type || proto.Equal(a.Type, b.Type))
}

// Index returns the position of e in a list, or -1.
func Index(all []*planv1.Expr, e *planv1.Expr) int {
	return slices.IndexFunc(all, func(other *planv1.Expr) bool { return Equal(e, other) })
}

// Intern returns the position of e in a list, and appends e if the list lacks it.
func Intern(all *[]*planv1.Expr, e *planv1.Expr) int {
	if i := Index(*all, e); i >= 0 {
		return i
	}
	*all = append(*all, e)
	return len(*all) - 1
}

// ColumnOf returns the column that e refers to, or -1 and false if e is a constant or a call.
func ColumnOf(e *planv1.Expr) (int, bool) {
	if c, ok := e.GetNode().(*planv1.Expr_Column); ok {
		return int(c.Column), true
	}
	return -1, false
}

// Arguments returns the arguments of a call, or nil for any other expression.
func Arguments(e *planv1.Expr) []*planv1.Expr { return e.GetCall().GetArguments() }

// Used returns the columns that some expressions refer to, in order and without duplicates.
func Used(all ...*planv1.Expr) []int {
	used := appendUsed(nil, all)
	slices.Sort(used)
	return slices.Compact(used)
}

func appendUsed(used []int, all []*planv1.Expr) []int {
	for _, e := range all {
		if i, ok := ColumnOf(e); ok {
			used = append(used, i)
		}
		used = appendUsed(used, Arguments(e))
	}
	return used
}

// Rewrite returns a copy of e in which each outermost part for which f returns an expression is replaced with that expression.
func Rewrite(e *planv1.Expr, f func(*planv1.Expr) *planv1.Expr) *planv1.Expr {
	if replacement := f(e); replacement != nil {
		return replacement
	}
	if e.GetCall() == nil {
		return e
	}
	arguments := Map(Arguments(e), func(a *planv1.Expr) *planv1.Expr { return Rewrite(a, f) })
	return &planv1.Expr{Type: e.Type, Node: &planv1.Expr_Call{Call: &planv1.Call{Function: e.GetCall().Function, Arguments: arguments}}}
}

func replaceColumns(all []*planv1.Expr, f func(int, *planv1.Type) *planv1.Expr) []*planv1.Expr {
	return Map(all, func(e *planv1.Expr) *planv1.Expr {
		return Rewrite(e, func(part *planv1.Expr) *planv1.Expr {
			if i, ok := ColumnOf(part); ok {
				return f(i, part.Type)
			}
			return nil
		})
	})
}

// Renumber makes expressions refer to column f(i) instead of column i.
func Renumber(all []*planv1.Expr, f func(int) int) []*planv1.Expr {
	return replaceColumns(all, func(i int, t *planv1.Type) *planv1.Expr { return expr.Column(f(i), t) })
}

// Shift adds a distance to each column that the expressions refer to.
func Shift(all []*planv1.Expr, distance int) []*planv1.Expr {
	return Renumber(all, func(i int) int { return i + distance })
}

// Substitute replaces each reference to column i with definitions[i].
func Substitute(all, definitions []*planv1.Expr) []*planv1.Expr {
	return replaceColumns(all, func(i int, t *planv1.Type) *planv1.Expr { return Relabel(definitions[i], t) })
}

// Relabel gives e another type, without changing its values.
func Relabel(e *planv1.Expr, t *planv1.Type) *planv1.Expr {
	if e.Type == t || proto.Equal(e.Type, t) {
		return e
	}
	if e.GetCall() != nil { // the result of a call may depend on the call's type
		e = Apply("coalesce", e, Null(e.Type))
	}
	return &planv1.Expr{Type: t, Node: e.Node}
}

// Apply is expr.Apply for arguments that are known to suit the function.
func Apply(name string, arguments ...*planv1.Expr) *planv1.Expr {
	if len(arguments) == 1 && (name == "and" || name == "or") {
		return arguments[0]
	}
	e, err := expr.Apply(name, arguments...)
	if err != nil {
		panic(fmt.Sprintf("the planner has misused the function %q: %v", name, err))
	}
	return e
}

// When returns an expression that is e if the condition is true, and otherwise null.
func When(condition, e *planv1.Expr) *planv1.Expr {
	return Relabel(Apply("case", condition, e, Null(e.Type)), e.Type)
}

// Null returns a null of the given type.
func Null(t *planv1.Type) *planv1.Expr { return expr.Constant(value.Value{}, t) }

// True returns the constant true.
func True() *planv1.Expr { return expr.Constant(value.Bool(true), value.TypeOf(planv1.Kind_KIND_BOOL)) }

// False returns the constant false.
func False() *planv1.Expr { return expr.Constant(value.Bool(false), True().Type) }

// maxDepth limits the depth of an expression after inlining.
const maxDepth = 500

// Size returns the number of parts that expressions have when they are written out. A long constant or type counts as several parts.
// Size stops counting above the limit, and also returns more than the limit if an expression is too deep.
func Size(limit int, all ...*planv1.Expr) int { return size(limit, 0, all) }

func size(limit, depth int, all []*planv1.Expr) (total int) {
	for _, e := range all {
		if total > limit || depth > maxDepth {
			return max(total, limit+1)
		}
		total += 1 + len(e.GetConstant())/32 + typeSize(e.GetType())
		total += size(limit-total, depth+1, Arguments(e))
	}
	return total
}

func typeSize(t *planv1.Type) int {
	t = cmp.Or(t.GetElement(), t)
	total := len(t.GetLabels()) / 4
	for _, f := range t.GetFields() {
		total += 1 + typeSize(f.Type)
	}
	return total
}
