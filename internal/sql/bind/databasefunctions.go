package bind

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// inlineDatabaseCall returns the body of an inspected function of the database, if that is one expression which the nodes can compute.
// Otherwise it returns nil.
func (s scope) inlineDatabaseCall(call *ast.FuncCall, overloads []catalog.Object, operand scalar.BindFunc) *planv1.Expr {
	d := s.delegator
	if len(overloads) != 1 || overloads[0].Source == "" || slices.Contains(d.inlining, overloads[0].Description) || s.request.DelegateEverything {
		return nil
	}
	var arguments []*planv1.Expr
	for _, n := range call.Args {
		e, err := operand(n)
		if err != nil || e.Type.Collation != nil || expr.HasExplicitCollation(e) { // the body would see that collation
			return nil
		}
		if logical.AnyPart(expr.ReturnsRows, e) { // its rows count even if the body ignores it
			return nil
		}
		arguments = append(arguments, e)
	}
	// The body sees no functions of the script, and its uses count only if it is inlined.
	functions, outer, uses := s.functions, s.scalar.Uses, &scalar.Uses{}
	s.functions, s.scalar.Uses = nil, uses
	d.inlining = append(d.inlining, overloads[0].Description)
	e, err := s.inlineSource(overloads[0].Source, arguments)
	d.inlining = d.inlining[:len(d.inlining)-1]
	s.functions, s.scalar.Uses = functions, outer
	if err != nil || expr.HasExplicitCollation(e) {
		return nil
	}
	for _, use := range uses.All {
		s.scalar.Uses.Add(use, s.env.position(call.Location))
	}
	return e
}

// inlineSource binds the body of a CREATE FUNCTION.
func (b *binder) inlineSource(source string, arguments []*planv1.Expr) (*planv1.Expr, error) {
	n, err := parseOne(source)
	definition := n.GetCreateFunctionStmt()
	f := &function{body: onlyExpression(definition)}
	if f.body == nil || len(definition.Parameters) != len(arguments) || hidesParameter(definition) {
		return nil, cmp.Or(err, errUndelegable)
	}
	f.name = words(definition.Funcname)[len(definition.Funcname)-1]
	f.result, err = b.signatureType(definition.ReturnType)
	err = cmp.Or(err, f.applyOptions(slices.DeleteFunc(definition.Options, func(n *ast.Node) bool {
		return slices.Contains([]string{"language", "as", "leakproof"}, n.GetDefElem().Defname)
	})))
	for i := 0; i < len(arguments) && err == nil; i++ {
		if err = b.declareParameter(f, definition.Parameters[i].GetFunctionParameter()); err == nil {
			arguments[i], err = b.convert(arguments[i], f.parameters[i].Type, scalar.Implicit, -1)
		}
	}
	if err != nil {
		return nil, err
	}
	e, err := b.inline(f, arguments)
	if err != nil {
		return nil, err
	}
	return logical.Relabel(e, f.result), nil
}

// onlyExpression returns the body of a function if that is one expression without subqueries, and otherwise nil.
func onlyExpression(f *ast.CreateFunctionStmt) *ast.Node {
	language, text := bodyOf(f)
	if language == "plpgsql" {
		body, _ := phraseOf(text) // the inspection has read it
		text = "SELECT " + body.onlyReturn().String()
	}
	statement, _ := parseOne(text) // nil unless the body is one statement in a string
	if atomic := cmp.Or(f.GetSqlBody().GetList().GetItems()...).GetList().GetItems(); len(atomic) == 1 {
		statement = atomic[0]
	}
	e := cmp.Or(statement, f.GetSqlBody()).GetReturnStmt().GetReturnval()
	if q := statement.GetSelectStmt(); len(q.GetTargetList()) == 1 && only(q, -1, "target_list", "op", "limit_option") == nil {
		e = q.TargetList[0].GetResTarget().Val
	}
	if e == nil || hasSubLink(e.ProtoReflect()) {
		return nil
	}
	return e
}

func hasSubLink(m protoreflect.Message) bool {
	_, ok := m.Interface().(*ast.SubLink)
	return ok || slices.ContainsFunc(partsOf(m), hasSubLink)
}
