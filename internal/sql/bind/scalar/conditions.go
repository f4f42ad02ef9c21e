package scalar

import (
	"regexp"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func (b *Binder) condition(construct string, n *ast.Node) (*planv1.Expr, error) {
	e, err := b.Bind(n)
	if err != nil {
		return nil, err
	}
	converted, err := expr.Condition(construct, e)
	if err == nil {
		converted, err = b.fold(converted, e)
	}
	return converted, located(err, Offset(n))
}

func (b *Binder) boolean(n *ast.BoolExpr) (*planv1.Expr, error) {
	construct := strings.TrimSuffix(n.Boolop.String(), "_EXPR")
	outer := b.unreachable
	args, err := mapAll(n.Args, func(arg *ast.Node) (*planv1.Expr, error) {
		e, err := b.condition(construct, arg)
		b.unreachable = b.unreachable || isConstant(e, value.Bool(construct == "OR"))
		return e, err
	})
	b.unreachable = outer
	if err != nil {
		return nil, err
	}
	return b.apply(strings.ToLower(construct), args...)
}

func (b *Binder) booleanTest(n *ast.BooleanTest) (*planv1.Expr, error) {
	construct := strings.ReplaceAll(n.Booltesttype.String(), "_", " ")
	arg, err := b.condition(construct, n.Arg)
	if err != nil {
		return nil, err
	}
	return b.apply(strings.Replace(strings.ToLower(construct), "unknown", "null", 1), arg)
}

func (b *Binder) nullTest(n *ast.NullTest) (*planv1.Expr, error) {
	name := "is null"
	if n.Nulltesttype == ast.NullTestType_IS_NOT_NULL {
		name = "is not null"
	}
	if row := n.Arg.GetRowExpr(); row != nil {
		fields, err := b.rowFields(row)
		if err != nil {
			return nil, err
		}
		return combine(b, "and", fields, func(field *planv1.Expr) (*planv1.Expr, error) { return b.apply(name, field) })
	}
	arg, err := b.Bind(n.Arg)
	if err != nil {
		return nil, err
	}
	if kindOf(arg) == planv1.Kind_KIND_RECORD {
		name += " in each field"
	}
	if mayBeComposite(arg.Type) { // the test would look at each field
		return nil, unsupported(strings.ToUpper(name)+" for type "+arg.Type.Name, "write IS [NOT] DISTINCT FROM NULL")
	}
	return b.apply(name, arg)
}

var scalarExtension = regexp.MustCompile(`\.(citext|hstore|ltree|vector|geometry|geography)($|\()|\]$`)

func mayBeComposite(t *planv1.Type) bool {
	return t.Kind == planv1.Kind_KIND_OTHER && strings.Contains(t.Name, ".") && !scalarExtension.MatchString(t.Name)
}

// combine joins a condition for each item with "and" or "or".
func combine[T any](b *Binder, junction string, items []T, condition func(T) (*planv1.Expr, error)) (*planv1.Expr, error) {
	terms, err := mapAll(items, condition)
	if err != nil {
		return nil, err
	}
	return b.apply(junction, terms...)
}

// branch binds a result of CASE or COALESCE. An unreachable constant keeps only its type, so that its cast cannot fail.
func (b *Binder) branch(n *ast.Node) (*planv1.Expr, error) {
	e, err := b.Bind(n)
	if b.unreachable && e.GetConstant() != nil && !isLiteral(e) {
		return expr.Constant(value.Value{}, e.Type), err
	}
	return e, err
}

func (b *Binder) coalesce(n *ast.CoalesceExpr) (*planv1.Expr, error) {
	outer := b.unreachable
	args, err := mapAll(n.Args, func(arg *ast.Node) (*planv1.Expr, error) {
		e, err := b.branch(arg)
		v, _ := constantValue(e)
		b.unreachable = b.unreachable || !v.IsNull()
		return e, err
	})
	b.unreachable = outer
	if err != nil {
		return nil, err
	}
	return b.apply("coalesce", args...)
}

func (b *Binder) caseWhen(n *ast.CaseExpr) (*planv1.Expr, error) {
	outer := b.unreachable
	args, err := b.branches(n)
	b.unreachable = outer
	if err != nil {
		return nil, err
	}
	return b.apply("case", args...)
}

func (b *Binder) branches(n *ast.CaseExpr) ([]*planv1.Expr, error) {
	test, err := b.caseTest(n)
	if err != nil {
		return nil, err
	}
	var args []*planv1.Expr
	for _, branch := range n.Args {
		when, err := test(branch.GetCaseWhen().Expr)
		if err != nil {
			return nil, located(err, Offset(branch))
		}
		decided := b.unreachable
		holds, known := constantValue(when)
		b.unreachable = decided || known && !holds.Bool()
		then, err := b.branch(branch.GetCaseWhen().Result)
		if err != nil {
			return nil, err
		}
		b.unreachable = decided || holds.Bool()
		args = append(args, when, then)
	}
	if n.Defresult == nil {
		return args, nil
	}
	otherwise, err := b.branch(n.Defresult)
	return append(args, otherwise), err
}

// caseTest returns the function that binds the expression after WHEN as a condition.
func (b *Binder) caseTest(n *ast.CaseExpr) (func(*ast.Node) (*planv1.Expr, error), error) {
	if n.Arg == nil {
		return func(when *ast.Node) (*planv1.Expr, error) { return b.condition("CASE/WHEN", when) }, nil
	}
	operand, err := b.Bind(n.Arg)
	if err == nil && isLiteral(operand) {
		operand, err = b.Coerce(operand, value.TypeOf(planv1.Kind_KIND_TEXT), Implicit, -1)
	}
	if err != nil {
		return nil, err
	}
	return func(when *ast.Node) (*planv1.Expr, error) {
		other, err := b.Bind(when)
		if err != nil {
			return nil, err
		}
		if _, err := expr.CommonCollation([]*planv1.Expr{expr.Column(0, operand.Type), other}); err != nil { // its COLLATE overrides nothing
			return nil, err
		}
		return b.apply("=", operand, other)
	}, checkRepeated(operand, len(n.Args))
}
