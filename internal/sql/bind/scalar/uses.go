package scalar

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Uses collects what bound expressions assume of a database. The zero value is ready for use, and a nil Uses collects nothing.
type Uses struct {
	// All has each use once, and Offsets has its first position.
	All     []*planv1.Use
	Offsets map[*planv1.Use]int32
	known   map[string]bool
	// `types` has the type of each bound node, before any implicit cast.
	types  map[*ast.Node]*planv1.Type
	exempt map[*ast.FuncCall]bool
}

// Add adds a use, unless an equal one is there.
func (u *Uses) Add(use *planv1.Use, offset int32) {
	encoded, _ := proto.Marshal(use) // its names are valid UTF-8
	if u == nil || u.known[string(encoded)] {
		return
	}
	if u.known == nil {
		u.known, u.Offsets = map[string]bool{}, map[*planv1.Use]int32{}
	}
	u.known[string(encoded)] = true
	u.Offsets[use] = offset
	u.All = append(u.All, use)
}

// note adds a use at the current node. Modifiers and collations take no part in resolving names.
func (b *Binder) note(kind planv1.UseKind, name string, types ...*planv1.Type) {
	if b.Uses == nil {
		return
	}
	use := &planv1.Use{Kind: kind, Name: name}
	for _, t := range types {
		named := &planv1.Type{Kind: t.GetKind(), Name: t.GetName()}
		if value.IsContainer(t) { // the database's overloads have only a name for such a type
			named = &planv1.Type{Kind: planv1.Kind_KIND_OTHER, Name: cmp.Or(t.Name, "record")}
		}
		use.Types = append(use.Types, named)
	}
	if kind == planv1.UseKind_USE_KIND_ALL_LABELS {
		use.Types[0].Labels = types[0].Labels
	}
	offset := int32(-1)
	if b.current != nil && !b.Resolved {
		offset = Offset(b.current)
	}
	b.Uses.Add(use, offset)
}

// noteName notes a name that the database looks up in its search path.
func (b *Binder) noteName(kind planv1.UseKind, parts []*ast.Node, types ...*planv1.Type) {
	if len(parts) == 1 && !b.Resolved {
		b.note(kind, lastName(parts), types...)
	}
}

// noteNode notes what a node that has just been bound assumes.
func (b *Binder) noteNode(n *ast.Node, e *planv1.Expr) {
	if b.Uses == nil || b.Resolved {
		return
	}
	if b.Uses.types == nil {
		b.Uses.types = map[*ast.Node]*planv1.Type{}
	}
	b.Uses.types[n] = e.Type
	switch op := n.GetAExpr(); {
	case n.GetFuncCall() != nil:
		b.noteCall(n.GetFuncCall())
	case op.GetKind() == ast.A_Expr_Kind_AEXPR_OP && lastName(op.Name) == "=" && (op.Lexpr.GetAConst().GetIsnull() || op.Rexpr.GetAConst().GetIsnull()):
		b.note(planv1.UseKind_USE_KIND_SETTING, "transform_null_equals")
	}
}

func (b *Binder) noteCall(call *ast.FuncCall) {
	var types []*planv1.Type
	for _, argument := range call.Args {
		types = append(types, b.Uses.types[cmp.Or(argument.GetNamedArgExpr().GetArg(), argument)])
	}
	for i := 0; call.AggWithinGroup && i < len(call.AggOrder); i++ {
		types = append(types, b.Uses.types[call.AggOrder[i].GetSortBy().GetNode()])
	}
	if !b.Uses.exempt[call] {
		b.noteName(planv1.UseKind_USE_KIND_FUNCTION, call.Funcname, types...)
	}
}

// NoteOperator records the operator that a call of [expr.Apply] uses, if it uses one.
func (b *Binder) NoteOperator(name string, operands ...*planv1.Expr) {
	operator := expr.OperatorOf(name)
	if operator == "" || b.Resolved || len(b.current.GetAExpr().GetName()) > 1 {
		return
	}
	types := []*planv1.Type{operands[0].Type}
	if len(operands) > 1 {
		types = append(types, operands[1].Type)
	}
	if b.FallBack != nil && b.current != nil {
		b.operators = append(b.operators, &planv1.Use{Name: operator, Types: types})
		return
	}
	b.note(planv1.UseKind_USE_KIND_OPERATOR, operator, types...)
}

// noteTypes notes what a new call assumes of the types of its arguments.
func (b *Binder) noteTypes(e *planv1.Expr) {
	arguments := e.GetCall().Arguments
	if expr.UsesOperatorClass(e) {
		b.noteEquality(arguments[0].Type)
	}
	switch {
	case expr.Name(e) == "cast":
		b.noteCast(arguments[0], e.Type)
	case expr.Orders(e):
		b.noteAllLabels(arguments[0].Type)
	case expr.MakesJSON(e): // it looks for a cast to json of each type that is not built in
		for _, argument := range arguments {
			for _, t := range value.Scalars(argument.Type) {
				if t.GetName() != "" {
					b.note(planv1.UseKind_USE_KIND_CAST, "", t, value.TypeOf(planv1.Kind_KIND_JSON))
				}
			}
		}
	}
}

func (b *Binder) noteCast(from *planv1.Expr, to *planv1.Type) {
	if !isLiteral(from) && (kindOf(from) != to.Kind || from.Type.Name != to.Name) && !b.Resolved {
		b.note(planv1.UseKind_USE_KIND_CAST, "", from.Type, to)
	}
	switch label, isConstant := constantValue(from); {
	case to.Kind == planv1.Kind_KIND_ARRAY:
		b.noteElementCasts(from, to.Element)
	case !isConstant:
		b.noteAllLabels(to)
	case slices.Contains(to.Labels, label.Text()) && !label.IsNull():
		b.note(planv1.UseKind_USE_KIND_LABEL, label.Text(), to)
	}
}

// noteElementCasts notes what a cast to an array assumes of the elements.
func (b *Binder) noteElementCasts(from *planv1.Expr, to *planv1.Type) {
	switch text, isConstant := constantValue(from); {
	case kindOf(from) == planv1.Kind_KIND_ARRAY:
		b.noteCast(expr.Column(0, from.Type.Element), to)
	case !isConstant:
		b.noteAllLabels(to)
		b.note(planv1.UseKind_USE_KIND_SETTING, "array_nulls")
	default:
		texts, _ := value.Parse(b.Session, value.ArrayOf(value.TypeOf(planv1.Kind_KIND_TEXT)), text.Text()) // the cast reports the error
		for v := range texts.Elements {
			b.noteCast(constant(v, planv1.Kind_KIND_UNSPECIFIED), to)
			if v.IsNull() && !b.Resolved {
				b.note(planv1.UseKind_USE_KIND_SETTING, "array_nulls")
			}
		}
	}
}

func (b *Binder) noteEquality(t *planv1.Type) {
	for _, t := range value.Scalars(t) {
		b.note(planv1.UseKind_USE_KIND_OPERATOR_CLASS, "", t)
	}
}

func (b *Binder) noteOrder(t *planv1.Type) {
	b.noteEquality(t)
	b.noteAllLabels(t)
}

func (b *Binder) noteAllLabels(t *planv1.Type) {
	for _, t := range value.Scalars(t) {
		if t.GetKind() == planv1.Kind_KIND_ENUM {
			b.note(planv1.UseKind_USE_KIND_ALL_LABELS, "", t)
		}
	}
}
