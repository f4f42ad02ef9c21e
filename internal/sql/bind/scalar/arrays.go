package scalar

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// array is an array that is written out in the query. There are no values of arrays, so its elements become separate arguments.
type array struct {
	elements []*planv1.Expr
	// element is the type of the elements. It is unknown for a bare literal such as '{a,b}'.
	element *planv1.Type
}

// array binds ARRAY[...] or a literal, with any casts around it. `target` is the type of elements that a cast asks for, or nil.
func (b *Binder) array(n *ast.Node, target *planv1.Type) (a array, err error) {
	context := Explicit
	switch cast := n.GetTypeCast(); {
	case len(cast.GetTypeName().GetArrayBounds()) > 0:
		if a.element, err = b.elementType(cast.TypeName); err == nil {
			a, err = b.array(cast.Arg, a.element)
		}
	case n.GetAConst().GetSval() != nil:
		a, err = arrayLiteral(n.GetAConst().GetSval().Sval)
		if slices.ContainsFunc(a.elements, func(e *planv1.Expr) bool { return isConstant(e, value.Value{}) }) && !b.Resolved {
			b.note(planv1.UseKind_USE_KIND_SETTING, "array_nulls")
		}
	case n.GetAArrayExpr() == nil:
		err = errArray
	case target == nil && len(n.GetAArrayExpr().Elements) == 0:
		err = refusal.At(-1, "42P18", "cannot determine type of empty array").WithHint("add a cast, as in ARRAY[]::integer[]")
	default:
		a.elements, err = b.bindAll(n.GetAArrayExpr().Elements)
		if err == nil && target == nil {
			context = Implicit
			target, err = expr.CommonType("ARRAY", a.elements)
		}
	}
	if err == nil && target != nil {
		a.element = target
		a.elements, err = b.coerceAll(a.elements, target, context)
	}
	return a, located(err, Offset(n))
}

func (b *Binder) coerceAll(all []*planv1.Expr, to *planv1.Type, context Context) ([]*planv1.Expr, error) {
	return mapAll(all, func(e *planv1.Expr) (*planv1.Expr, error) { return b.Coerce(e, to, context, -1) })
}

var (
	arrayElement = regexp.MustCompile(`(?s)^\s*("(?:[^"\\]|\\.)*"|[^\s\v"\\{},](?:[^"\\{},]*[^\s\v"\\{},])?)\s*(?:,|(\})$)`)
	emptyArray   = regexp.MustCompile(`^\s*\{\s*\}\s*$`)
	backslashed  = regexp.MustCompile(`(?s)\\(.)`)
)

func arrayLiteral(text string) (array, error) {
	a := array{element: value.TypeOf(planv1.Kind_KIND_UNSPECIFIED)}
	rest, opened := strings.CutPrefix(strings.Trim(text, " \t\r\n"), "{")
	for closed := emptyArray.MatchString(text); !closed; {
		match := arrayElement.FindStringSubmatch(rest)
		if match == nil || !opened {
			return a, unsupported("the array literal "+value.Quote(text), `write one dimension, like '{a,"b c"}' or ARRAY['a', 'b c']`)
		}
		v := value.Text(match[1])
		if match[1][0] == '"' {
			v = value.Text(backslashed.ReplaceAllString(match[1][1:len(match[1])-1], "$1"))
		} else if strings.EqualFold(match[1], "null") {
			v = value.Value{}
		}
		a.elements = append(a.elements, constant(v, planv1.Kind_KIND_UNSPECIFIED))
		rest, closed = rest[len(match[0]):], match[2] != ""
	}
	return a, nil
}

// quantified binds ANY with the junction "or", and ALL with "and".
func (b *Binder) quantified(name, junction string, n *ast.A_Expr) (*planv1.Expr, error) {
	left, err := b.Bind(n.Lexpr)
	if err != nil {
		return nil, err
	}
	a, err := b.array(n.Rexpr, nil)
	if err != nil {
		return nil, err
	}
	return b.compareEach(name, junction, left, a)
}

// compareEach joins the comparisons of one expression with each element.
func (b *Binder) compareEach(name, junction string, left *planv1.Expr, a array) (*planv1.Expr, error) {
	elements, err := b.coerceAll(a.elements, a.element, Implicit)
	if err != nil {
		return nil, err
	}
	// This call shows the types of the operator, also if the array is empty.
	model, err := expr.Apply(name, left, expr.Constant(value.Value{}, a.element))
	if err != nil {
		return nil, err
	}
	b.NoteOperator(name, left, expr.Constant(value.Value{}, a.element))
	if kindOf(model) != planv1.Kind_KIND_BOOL || expr.TakesArray(name) {
		return nil, refusal.At(-1, "42809", "ANY and ALL need an operator that compares two values")
	}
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

// withTextArray applies a function to an expression and the elements of a text[].
func (b *Binder) withTextArray(name string, first, rest *ast.Node) (*planv1.Expr, error) {
	left, err := b.Bind(first)
	if err != nil {
		return nil, err
	}
	a, err := b.array(rest, nil)
	if err != nil {
		return nil, err
	}
	if _, err := expr.Apply(name, left, expr.Constant(value.Value{}, a.element)); err != nil {
		return nil, err
	}
	return b.apply(name, append([]*planv1.Expr{left}, a.elements...)...)
}

// subscript binds the subscripts of a jsonb, or the one after a function that returns an array.
func (b *Binder) subscript(n *ast.A_Indirection) (*planv1.Expr, error) {
	indexes, err := mapAll(n.Indirection, func(step *ast.Node) (*planv1.Expr, error) {
		if step.GetAIndices() == nil || step.GetAIndices().IsSlice {
			return nil, unsupported("a slice, or a field of a composite value", "use a jsonb and ->")
		}
		return b.Bind(step.GetAIndices().Uidx)
	})
	if err != nil {
		return nil, err
	}
	if name, _ := builtinName(n.Arg.GetFuncCall().GetFuncname()); name == "regexp_match" && len(indexes) == 1 {
		return b.matchedGroup(n.Arg.GetFuncCall(), indexes[0])
	}
	if name, _ := builtinName(n.Arg.GetFuncCall().GetFuncname()); name == "array_agg" && len(indexes) == 1 {
		return b.aggregatedElement(n, indexes[0])
	}
	container, err := b.Bind(n.Arg)
	if err != nil {
		return nil, err
	}
	if kindOf(container) != planv1.Kind_KIND_JSONB {
		return nil, unsupported("a subscript of type "+value.TypeName(container.Type), "only jsonb, array_agg and regexp_match take subscripts")
	}
	path, err := mapAll(indexes, func(index *planv1.Expr) (*planv1.Expr, error) {
		if kindOf(index) == planv1.Kind_KIND_INT2 || kindOf(index) == planv1.Kind_KIND_INT4 {
			return b.Coerce(index, value.TypeOf(planv1.Kind_KIND_TEXT), Explicit, -1)
		}
		return b.Coerce(index, value.TypeOf(planv1.Kind_KIND_TEXT), Implicit, -1)
	})
	if err != nil {
		return nil, err
	}
	return b.apply("subscript", append([]*planv1.Expr{container}, path...)...)
}

// matchedGroup binds (regexp_match(...))[index] as a call whose last argument is the index.
func (b *Binder) matchedGroup(n *ast.FuncCall, index *planv1.Expr) (*planv1.Expr, error) {
	args, argsErr := b.bindAll(n.Args)
	index, indexErr := b.Coerce(index, value.TypeOf(planv1.Kind_KIND_INT4), Assignment, -1)
	if err := cmp.Or(checkPlainCall("regexp_match", n), argsErr, indexErr); err != nil {
		return nil, err
	}
	return b.apply("regexp_match", append(args, index)...)
}

// Subscripted is the format of a call of array_agg whose first argument is its subscript. The parser never gives a call this format.
const Subscripted = ast.CoercionForm_COERCE_IMPLICIT_CAST

// aggregatedElement binds (array_agg(...))[index].
func (b *Binder) aggregatedElement(n *ast.A_Indirection, index *planv1.Expr) (*planv1.Expr, error) {
	if _, constant := expr.ConstantValue(index); !constant {
		return nil, unsupported("a subscript of array_agg that is not a constant", "use jsonb_agg and ->")
	}
	c := n.Arg.GetFuncCall()
	e, err := b.Bind(&ast.Node{Node: &ast.Node_FuncCall{FuncCall: &ast.FuncCall{
		Funcname: c.Funcname, Args: append([]*ast.Node{n.Indirection[0].GetAIndices().Uidx}, c.Args...), Funcformat: Subscripted,
		AggOrder: c.AggOrder, AggFilter: c.AggFilter, AggDistinct: c.AggDistinct, AggWithinGroup: c.AggWithinGroup, AggStar: c.AggStar,
		Over: c.Over, FuncVariadic: c.FuncVariadic, Location: c.Location,
	}}})
	if err == nil && kindOf(e) == planv1.Kind_KIND_OTHER { // it may be an array, which would add a dimension
		return nil, unsupported("array_agg of type "+value.TypeName(e.Type), "use DISTINCT ON with ORDER BY")
	}
	return e, err
}
