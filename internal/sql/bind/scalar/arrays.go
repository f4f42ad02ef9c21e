package scalar

import (
	"errors"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// arrayConstructor binds ARRAY[...]. `target` is the type of a cast around it, which converts each element, or nil.
func (b *Binder) arrayConstructor(n *ast.A_ArrayExpr, target *planv1.Type) (*planv1.Expr, error) {
	elements, err := mapAll(n.Elements, func(element *ast.Node) (*planv1.Expr, error) {
		if inner := element.GetAArrayExpr(); inner != nil {
			return b.arrayConstructor(inner, target)
		}
		return b.Bind(element)
	})
	if err == nil && target != nil {
		if !slices.ContainsFunc(elements, mayBeArray) {
			target = value.ElementOf(target)
		}
		elements, err = b.coerceAll(elements, target, Explicit)
	}
	switch {
	case err != nil:
		return nil, err
	case len(elements) > 0:
		return b.arrayOf(elements)
	case target == nil:
		return nil, refusal.At(n.Location, "42P18", "cannot determine type of empty array").WithHint("add a cast, as in ARRAY[]::integer[]")
	}
	return expr.Constant(value.EmptyArray(), value.ArrayOf(target)), nil
}

func mayBeArray(e *planv1.Expr) bool { return strings.HasSuffix(e.Type.Name, "[]") }

func (b *Binder) arrayOf(elements []*planv1.Expr) (*planv1.Expr, error) {
	common, err := expr.CommonType("ARRAY", elements)
	if err == nil {
		elements, err = b.coerceAll(elements, common, Implicit)
	}
	if err != nil {
		return nil, err
	}
	e, err := expr.Array(elements, common)
	if err != nil {
		return nil, err
	}
	return b.fold(e, elements...)
}

func (b *Binder) coerceAll(all []*planv1.Expr, to *planv1.Type, context Context) ([]*planv1.Expr, error) {
	return mapAll(all, func(e *planv1.Expr) (*planv1.Expr, error) { return b.Coerce(e, to, context, -1) })
}

// quantified binds ANY with the junction "or", and ALL with "and".
func (b *Binder) quantified(name, junction string, n *ast.A_Expr) (*planv1.Expr, error) {
	left, err := b.Bind(n.Lexpr)
	if err != nil {
		return nil, err
	}
	right, err := b.Bind(n.Rexpr)
	switch {
	case err != nil:
		return nil, err
	case kindOf(right) == planv1.Kind_KIND_OTHER:
		return nil, unsupported("ANY or ALL over type "+right.Type.Name, "use an array of a built-in type or of an enum")
	case kindOf(right) != planv1.Kind_KIND_ARRAY && !isLiteral(right):
		return nil, refusal.At(-1, "42809", "op ANY/ALL (array) requires array on right side")
	}
	model, err := b.comparisonWith(name, left, value.ElementOf(right.Type))
	if err != nil {
		return nil, err
	}
	switch wanted := model.GetCall().Arguments[1].Type; {
	case wanted.Kind == planv1.Kind_KIND_ARRAY:
		return nil, refusal.At(-1, "42704", "could not find array type for data type %s", wanted.Name)
	case isLiteral(right):
		if right, err = b.Coerce(right, value.ArrayOf(wanted), Implicit, Offset(n.Rexpr)); err != nil {
			return nil, err
		}
	}
	if elements, ok := expr.Elements(right); ok { // the planner can use single comparisons
		if elements, err = mapAll(elements, b.foldCasts); err != nil {
			return nil, err
		}
		e, err := b.compareEach(model, junction, left, elements)
		if !errors.Is(err, errRepeatedTooOften) {
			return e, err
		}
	}
	e, err := expr.Quantified(name, junction == "and", left, right)
	if err != nil {
		return nil, err
	}
	return b.fold(e, left, right)
}

// comparisonWith returns a call that shows the types of an operator between an expression and any value of a type.
func (b *Binder) comparisonWith(name string, left *planv1.Expr, t *planv1.Type) (*planv1.Expr, error) {
	right := expr.Constant(value.Value{}, value.Variant(t, t.Modifier, nil))
	model, err := expr.Apply(name, left, right)
	if err == nil && kindOf(model) != planv1.Kind_KIND_BOOL {
		return nil, refusal.At(-1, "42809", "ANY and ALL need an operator that compares two values")
	}
	b.NoteOperator(name, left, right)
	return model, err
}

// compareEach joins the comparisons of one expression with each element. The model comes from comparisonWith.
func (b *Binder) compareEach(model *planv1.Expr, junction string, left *planv1.Expr, elements []*planv1.Expr) (_ *planv1.Expr, err error) {
	name := expr.Name(model)
	if left, err = b.fold(model.GetCall().Arguments[0], left); err != nil {
		return nil, err
	}
	if left, err = collateLike(left, elements); err != nil {
		return nil, err
	}
	isSet := name == "=" && junction == "or" || name == "<>" && junction == "and"
	if isSet && len(elements) > 1 && !slices.ContainsFunc(elements, func(e *planv1.Expr) bool { return e.GetConstant() == nil }) {
		return b.inSet(left, elements, name == "<>")
	}
	if err := checkRepeated(left, len(elements)); err != nil {
		return nil, err
	}
	return combine(b, junction, elements, func(e *planv1.Expr) (*planv1.Expr, error) { return b.apply(name, left, e) })
}

// collateLike gives the left side the collation of the whole array, so that it counts for each element.
func collateLike(left *planv1.Expr, elements []*planv1.Expr) (*planv1.Expr, error) {
	if !slices.ContainsFunc(elements, func(e *planv1.Expr) bool { return e.Type.Collation != nil || expr.HasExplicitCollation(e) }) {
		return left, nil
	}
	collation, err := expr.CommonCollation(append([]*planv1.Expr{left}, elements...))
	if err != nil || kindOf(left) == planv1.Kind_KIND_JSONB {
		return left, err
	}
	return expr.Collate(left, collation)
}

func (b *Binder) inSet(left *planv1.Expr, constants []*planv1.Expr, negated bool) (*planv1.Expr, error) {
	members, err := mapAll(constants, func(e *planv1.Expr) (*planv1.Expr, error) {
		comparison, err := expr.Apply("=", expr.Column(0, left.Type), e)
		if err != nil {
			return nil, err
		}
		return comparison.GetCall().Arguments[1], nil
	})
	if err != nil {
		return nil, err
	}
	e, err := b.fold(expr.In(left, members), left)
	if err != nil || !negated {
		return e, err
	}
	return b.apply("not", e)
}
