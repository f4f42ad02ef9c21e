package scalar

import (
	"math"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// indirection binds the subscripts and the names of fields that follow an expression.
func (b *Binder) indirection(n *ast.A_Indirection) (*planv1.Expr, error) {
	e, err := b.Bind(n.Arg)
	for steps := n.Indirection; len(steps) > 0 && err == nil; {
		var subscripts []*ast.A_Indices
		for ; len(steps) > 0 && steps[0].GetAIndices() != nil; steps = steps[1:] {
			subscripts = append(subscripts, steps[0].GetAIndices())
		}
		switch {
		case kindOf(e) == planv1.Kind_KIND_OTHER:
			err = unsupported("a subscript or a field of type "+value.TypeName(e.Type), "select the whole value")
		case subscripts == nil:
			e, err = b.field(e, steps[0])
			steps = steps[1:]
		case kindOf(e) == planv1.Kind_KIND_JSONB:
			e, err = b.documentSubscripts(e, subscripts)
		case kindOf(e) == planv1.Kind_KIND_ARRAY:
			e, err = b.arraySubscripts(e, subscripts)
		default:
			err = refusal.At(-1, "42804", "cannot subscript type %s because it does not support subscripting", value.TypeName(e.Type))
		}
	}
	return e, err
}

func (b *Binder) documentSubscripts(e *planv1.Expr, subscripts []*ast.A_Indices) (*planv1.Expr, error) {
	path, err := mapAll(subscripts, func(s *ast.A_Indices) (*planv1.Expr, error) {
		if s.IsSlice {
			return nil, refusal.At(-1, "42804", "jsonb subscript does not support slices")
		}
		index, err := b.Bind(s.Uidx)
		switch {
		case err != nil:
			return nil, err
		case kindOf(index) == planv1.Kind_KIND_INT2 || kindOf(index) == planv1.Kind_KIND_INT4:
			return b.Coerce(index, value.TypeOf(planv1.Kind_KIND_TEXT), Explicit, -1)
		}
		return b.Coerce(index, value.TypeOf(planv1.Kind_KIND_TEXT), Implicit, -1)
	})
	if err != nil {
		return nil, err
	}
	return b.apply("subscript", append([]*planv1.Expr{e}, path...)...)
}

// bound is a subscript, or a bound of a slice, with the value that it has if it is left out.
type bound struct {
	node    *ast.Node
	missing int64
}

// arraySubscripts binds an element or a slice. Beside a slice, [n] means [1:n].
func (b *Binder) arraySubscripts(e *planv1.Expr, subscripts []*ast.A_Indices) (*planv1.Expr, error) {
	if len(subscripts) > value.MaxDimensions {
		return nil, refusal.At(-1, value.CodeLimit, "an array has at most %d dimensions, got %d subscripts", value.MaxDimensions, len(subscripts))
	}
	isSlice := slices.ContainsFunc(subscripts, (*ast.A_Indices).GetIsSlice)
	var bounds []bound
	for _, s := range subscripts {
		if s.IsSlice {
			bounds = append(bounds, bound{s.Lidx, math.MinInt32})
		} else if isSlice {
			bounds = append(bounds, bound{missing: 1})
		}
		bounds = append(bounds, bound{s.Uidx, math.MaxInt32})
	}
	indexes, err := mapAll(bounds, b.index)
	if err != nil {
		return nil, err
	}
	if isSlice {
		return b.fold(expr.Slice(e, indexes...), append(indexes, e)...)
	}
	return b.foldShortcut(expr.Subscript(e, indexes...), append(indexes, e)...)
}

func (b *Binder) index(of bound) (*planv1.Expr, error) {
	if of.node == nil {
		return constant(value.Int(of.missing), planv1.Kind_KIND_INT4), nil
	}
	e, err := b.Bind(of.node)
	if err != nil {
		return nil, err
	}
	return b.Coerce(e, value.TypeOf(planv1.Kind_KIND_INT4), Assignment, Offset(of.node))
}
