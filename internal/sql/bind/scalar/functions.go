package scalar

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// maxArguments is PostgreSQL's limit for a function.
const maxArguments = 100

// IsAggregate reports whether a supported aggregate has the given name. Bind refuses the other aggregates by name.
func IsAggregate(name string) bool { return expr.IsAggregate(name) }

// IsFunction reports whether a name is that of a built-in function or aggregate that Holdfast supports or refuses by name.
func IsFunction(name string) bool {
	return expr.IsFunction(name) || alternative(name) != "" || typeKinds[name] != planv1.Kind_KIND_UNSPECIFIED
}

func (b *Binder) function(n *ast.FuncCall) (*planv1.Expr, error) {
	name, _ := builtinName(n.Funcname)
	if kind, ok := typeKinds[name]; ok && len(n.Args) == 1 && checkPlainCall(name, n) == nil {
		return b.cast(n.Args[0], value.TypeOf(kind))
	}
	switch {
	case !expr.IsFunction(name):
		return nil, unknownFunction(name)
	case IsAggregate(name) && n.Over == nil:
		return nil, refusal.At(-1, "42803", "the aggregate function %s is not allowed here", name)
	case n.FuncVariadic && len(n.Args) == 2 && strings.Contains(name, "_extract_path"):
		return b.variadicPath(name, n.Args)
	}
	if err := checkPlainCall(name, n); err != nil {
		return nil, err
	}
	switch {
	case name == "age" && len(n.Args) == 1:
		return nil, unsupported("age with one argument", clockHint)
	case name == "convert_to" && len(n.Args) == 2 && lastName(n.Args[1].GetTypeCast().GetTypeName().GetNames()) == "name":
		return b.call(name, n.Args[0], n.Args[1].GetTypeCast().Arg) // as pg_get_viewdef prints the encoding
	case name == "make_interval":
		return b.makeInterval(n.Args)
	case name == "extract" && b.Session.Version < 14:
		name = "date_part"
	}
	return b.call(name, n.Args...)
}

// variadicPath binds json_extract_path or one of its kin with VARIADIC, as pg_get_viewdef prints them.
func (b *Binder) variadicPath(name string, nodes []*ast.Node) (*planv1.Expr, error) {
	args, err := b.bindAll(nodes)
	if err != nil {
		return nil, err
	}
	if path, _ := expr.Elements(args[1]); len(path) > 0 {
		return b.apply(name, append(args[:1], path...)...)
	}
	document, suffix, _ := strings.Cut(name, "_extract_path")
	if args[0], err = b.Coerce(args[0], value.TypeOf(typeKinds[document]), Implicit, -1); err != nil {
		return nil, err
	}
	if suffix == "_text" {
		return b.apply("#>>", args...)
	}
	return b.apply("#>", args...)
}

func checkPlainCall(name string, n *ast.FuncCall) error {
	switch {
	case n.Over != nil:
		return unsupported("the window function "+name, "")
	case n.AggStar || n.AggDistinct || n.AggFilter != nil || len(n.AggOrder) > 0:
		return refusal.At(-1, "42809", "%s is not an aggregate function, and takes no *, DISTINCT, FILTER or ORDER BY", name)
	case n.FuncVariadic:
		return unsupported("VARIADIC", "list the arguments")
	case len(n.Args) > maxArguments:
		return refusal.At(-1, "54023", "cannot pass more than %d arguments to a function", maxArguments)
	}
	return nil
}

var intervalParameters = []string{"years", "months", "weeks", "days", "hours", "mins", "secs"}

// makeInterval binds the only function whose arguments may have names.
func (b *Binder) makeInterval(nodes []*ast.Node) (*planv1.Expr, error) {
	zero := constant(value.Int(0), planv1.Kind_KIND_INT4)
	args := slices.Repeat([]*planv1.Expr{zero}, len(intervalParameters))
	named := false
	for place, n := range nodes {
		offset := Offset(n)
		if arg := n.GetNamedArgExpr(); arg != nil {
			place, n, named = slices.Index(intervalParameters, arg.Name), arg.Arg, true
		} else if named {
			return nil, refusal.At(offset, "42601", "positional argument cannot follow named argument")
		}
		if place < 0 || place >= len(args) || args[place] != zero {
			return nil, refusal.At(offset, "42883", "make_interval takes each of %s at most once", strings.Join(intervalParameters, ", "))
		}
		var err error
		if args[place], err = b.Bind(n); err != nil {
			return nil, err
		}
	}
	return b.apply("make_interval", args...)
}
