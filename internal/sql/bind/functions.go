package bind

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// inFunction is the clause of a function's body.
const inFunction = "a function"

// function is a function of the script. Its body is bound again for each call, so that constant arguments are folded.
type function struct {
	name       string
	parameters []*planv1.Column
	result     *planv1.Type
	body       *ast.Node
	strict     bool
}

func (b *binder) createFunction(s *ast.CreateFunctionStmt) (err error) {
	const hint = "write CREATE FUNCTION name(parameter type) RETURNS type RETURN expression"
	f := &function{name: words(s.Funcname)[0], body: s.SqlBody.GetReturnStmt().GetReturnval()}
	taken := b.functions[f.name] != nil || scalar.IsFunction(f.name) && !expr.IsRedefinable(f.name) || windowFunctions[f.name].function != 0
	if err := cmp.Or(
		only(s, b.offset, "replace", "funcname", "parameters", "return_type", "options", "sql_body"),
		forbid(f.body == nil || s.ReturnType == nil, b.offset, "a function without RETURNS and RETURN", hint),
		forbid(len(s.Funcname) > 1, b.offset, "a schema for a function", hint),
		forbid(taken, b.offset, fmt.Sprintf("a second function named %q", f.name), "choose another name"),
		checkWidth(len(s.Parameters), b.offset),
		f.applyOptions(s.Options),
	); err != nil {
		return err
	}
	if f.result, err = b.signatureType(s.ReturnType); err != nil {
		return err
	}
	var placeholders []*planv1.Expr
	for i, n := range s.Parameters {
		if err := b.declareParameter(f, n.GetFunctionParameter()); err != nil {
			return err
		}
		placeholders = append(placeholders, expr.Column(i, f.parameters[i].Type))
	}
	body, err := b.inline(f, placeholders)
	if err != nil {
		return err
	}
	b.functions[f.name] = f
	return forbid(expr.HasExplicitCollation(body), scalar.Offset(f.body), "COLLATE in the text that a function returns",
		"add COLLATE to an argument of the call")
}

func (f *function) applyOptions(options []*ast.Node) error {
	for _, n := range options {
		switch d := n.GetDefElem(); d.Defname {
		case "strict":
			f.strict = d.Arg.GetBoolean().GetBoolval()
		case "volatility", "parallel", "cost": // these do not change the result
		case "language":
			if language := d.Arg.GetString_().GetSval(); language != "sql" {
				return refusal.Unsupported(d.Location, "LANGUAGE "+language, "write the function in SQL")
			}
		default:
			return refusal.Unsupported(d.Location, inCapitals(d.Defname)+" for a function", "")
		}
	}
	return nil
}

func (b *binder) declareParameter(f *function, p *ast.FunctionParameter) error {
	if p.Name != "" && slices.Contains(namesOf(f.parameters), p.Name) {
		return refusal.At(p.Location, duplicateColumn, "parameter name %q used more than once", p.Name)
	}
	t, err := b.signatureType(p.ArgType)
	f.parameters = append(f.parameters, &planv1.Column{Name: p.Name, Type: t})
	isInput := p.Mode == ast.FunctionParameterMode_FUNC_PARAM_IN || p.Mode == ast.FunctionParameterMode_FUNC_PARAM_DEFAULT
	return cmp.Or(forbid(!isInput, p.Location, "an OUT or VARIADIC parameter", ""), only(p, p.Location, "name", "arg_type", "mode"), err)
}

// signatureType binds the type of a parameter or result. PostgreSQL ignores its modifier.
func (b *binder) signatureType(name *ast.TypeName) (*planv1.Type, error) {
	t, err := b.scalar.Type(name)
	if err != nil {
		return nil, err
	}
	t = proto.CloneOf(t)
	t.Modifier = nil
	return t, nil
}

func (s scope) callFunction(f *function, call *ast.FuncCall) (*planv1.Expr, error) {
	if err := only(call, call.Location, "funcname", "args", "funcformat"); err != nil {
		return nil, err
	}
	if len(call.Args) != len(f.parameters) {
		return nil, refusal.At(call.Location, undefinedFunction, "function %s takes %d arguments, got %d", f.name, len(f.parameters), len(call.Args))
	}
	arguments := make([]*planv1.Expr, len(call.Args))
	for i, n := range call.Args {
		e, err := s.bind(n)
		if err != nil {
			return nil, err
		}
		if arguments[i], err = s.scalar.Coerce(e, f.parameters[i].Type, scalar.Implicit, scalar.Offset(n)); err != nil {
			return nil, err
		}
	}
	// The result has the common collation of the arguments, but the body sees its parameters with the default one.
	texts := slices.DeleteFunc(slices.Clone(arguments), func(e *planv1.Expr) bool { return !isText(e.Type) })
	common, err := s.scalar.CommonType(f.name, append(texts, logical.Null(value.TypeOf(planv1.Kind_KIND_TEXT))), call.Location)
	if err != nil {
		return nil, err
	}
	for i, e := range arguments {
		arguments[i] = logical.Relabel(e, withCollation(e.Type, nil))
	}
	e, err := s.inline(f, arguments)
	if err != nil {
		return nil, err
	}
	return inheritCollate(logical.Relabel(e, withCollation(f.result, common.Collation)), texts...), nil
}

func (b *binder) inline(f *function, arguments []*planv1.Expr) (*planv1.Expr, error) {
	b.depth++
	defer func() { b.depth-- }()
	if b.depth > maxDepth {
		return nil, tooDeep(b.offset)
	}
	parameters := rangeTable{name: tableName{name: f.name}}
	var present []*planv1.Expr
	for i, p := range f.parameters {
		parameters.fields = append(parameters.fields, field{name: p.Name, value: arguments[i]})
		present = append(present, logical.Apply("is not null", arguments[i]))
	}
	s := scope{binder: b, clause: inFunction, arguments: arguments, from: &relation{fields: parameters.fields, tables: []rangeTable{parameters}}}
	e, err := s.bindTyped(f.body)
	if err != nil {
		return nil, err
	}
	if e, err = b.scalar.Coerce(e, f.result, scalar.Assignment, scalar.Offset(f.body)); err != nil {
		return nil, err
	}
	if f.strict && len(present) > 0 {
		e = logical.When(logical.Apply("and", present...), e)
	}
	return e, nil
}

// withCollation returns t with another collation, if t is a type of text.
func withCollation(t *planv1.Type, collation *planv1.Collation) *planv1.Type {
	if isText(t) {
		t = proto.CloneOf(t)
		t.Collation = collation
	}
	return t
}
