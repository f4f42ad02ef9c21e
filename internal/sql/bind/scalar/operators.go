package scalar

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func (b *Binder) operator(n *ast.A_Expr) (*planv1.Expr, error) {
	name, ok := builtinName(n.Name)
	if !ok {
		return nil, unsupported("the operator "+name, "use the built-in operators")
	}
	switch n.Kind {
	case ast.A_Expr_Kind_AEXPR_OP_ANY:
		return b.quantified(name, "or", n)
	case ast.A_Expr_Kind_AEXPR_OP_ALL:
		return b.quantified(name, "and", n)
	case ast.A_Expr_Kind_AEXPR_IN:
		return b.in(name, n)
	case ast.A_Expr_Kind_AEXPR_DISTINCT:
		return b.distinct("is distinct from", "is not null", n)
	case ast.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		return b.distinct("is not distinct from", "is null", n)
	case ast.A_Expr_Kind_AEXPR_NULLIF:
		return b.call("nullif", n.Lexpr, n.Rexpr)
	case ast.A_Expr_Kind_AEXPR_SIMILAR:
		if b.FallBack == nil { // otherwise the database translates the pattern
			return nil, unsupported("SIMILAR TO", "use LIKE, or a regular expression with ~")
		}
	case ast.A_Expr_Kind_AEXPR_BETWEEN, ast.A_Expr_Kind_AEXPR_BETWEEN_SYM:
		return b.between(n, ">=", "and", "<=", "or")
	case ast.A_Expr_Kind_AEXPR_NOT_BETWEEN, ast.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		return b.between(n, "<", "or", ">", "and")
	}
	if n.Lexpr == nil {
		return b.call(name, n.Rexpr)
	}
	return b.infix(name, n)
}

// operand is one expression, or the fields of a row constructor.
type operand struct {
	fields []*planv1.Expr
	isRow  bool
}

func (b *Binder) operands(nodes ...*ast.Node) ([]operand, error) {
	all := make([]operand, len(nodes))
	for i, n := range nodes {
		var err error
		if row := n.GetRowExpr(); row != nil {
			all[i].isRow = true
			all[i].fields, err = b.rowFields(row)
		} else {
			all[i].fields, err = b.bindAll(nodes[i : i+1])
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (b *Binder) infix(name string, n *ast.A_Expr) (*planv1.Expr, error) {
	sides, err := b.operands(n.Lexpr, n.Rexpr)
	if err != nil {
		return nil, err
	}
	return b.compare(name, sides[0], sides[1])
}

func (b *Binder) distinct(name, nullTest string, n *ast.A_Expr) (*planv1.Expr, error) {
	switch {
	case n.Rexpr.GetAConst().GetIsnull():
		return b.call(nullTest, n.Lexpr)
	case n.Lexpr.GetAConst().GetIsnull():
		return b.call(nullTest, n.Rexpr)
	}
	return b.infix(name, n)
}

// compare applies an operator to two expressions or two rows.
func (b *Binder) compare(name string, left, right operand) (*planv1.Expr, error) {
	switch {
	case !left.isRow || !right.isRow:
		sides, err := mapAll([]operand{left, right}, b.asValue)
		if err != nil {
			return nil, err
		}
		return b.apply(name, sides...)
	case len(left.fields) == 0:
		return nil, errRow
	case len(left.fields) != len(right.fields):
		return nil, refusal.At(-1, "42601", "unequal number of entries in row expressions")
	}
	junction := "and"
	switch name {
	case "=", "is not distinct from":
	case "<>", "is distinct from":
		junction = "or"
	case "<", "<=", ">", ">=":
		return b.orderRows(name, left.fields, right.fields)
	default:
		return nil, errRow
	}
	terms := make([]*planv1.Expr, len(left.fields))
	for i := range terms {
		var err error
		if terms[i], err = b.apply(name, left.fields[i], right.fields[i]); err != nil {
			return nil, err
		}
	}
	return b.apply(junction, terms...)
}

// orderRows compares the first pair of fields that is not equal, or else the last pair.
func (b *Binder) orderRows(name string, left, right []*planv1.Expr) (*planv1.Expr, error) {
	var branches []*planv1.Expr
	for i := range left {
		ordered, orderErr := b.apply(name, left[i], right[i])
		equal, equalErr := b.apply("=", left[i], right[i])
		if err := cmp.Or(orderErr, equalErr, checkRepeated(equal, 2)); err != nil {
			return nil, err
		}
		decides, err := b.apply("is not true", equal)
		if err != nil {
			return nil, err
		}
		if i < len(left)-1 {
			branches = append(branches, decides)
		}
		branches = append(branches, ordered)
	}
	return b.apply("case", branches...)
}

// between joins the comparisons with the two bounds. For SYMMETRIC, `either` joins both orders of the bounds.
func (b *Binder) between(n *ast.A_Expr, withLow, junction, withHigh, either string) (*planv1.Expr, error) {
	bounds := n.Rexpr.GetList().GetItems()
	all, err := b.operands(n.Lexpr, bounds[0], bounds[1])
	if err != nil {
		return nil, err
	}
	orders := [][2]operand{{all[1], all[2]}}
	if n.Kind == ast.A_Expr_Kind_AEXPR_BETWEEN_SYM || n.Kind == ast.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM {
		orders = append(orders, [2]operand{all[2], all[1]})
	}
	e, err := combine(b, either, orders, func(bounds [2]operand) (*planv1.Expr, error) {
		low, lowErr := b.compare(withLow, all[0], bounds[0])
		high, highErr := b.compare(withHigh, all[0], bounds[1])
		if err := cmp.Or(lowErr, highErr); err != nil {
			return nil, err
		}
		return b.apply(junction, low, high)
	})
	return e, cmp.Or(err, checkRepeated(e, 1))
}

// in binds IN with the operator =, and NOT IN with <>. As in PostgreSQL, several constants first get a common type with the left side.
func (b *Binder) in(name string, n *ast.A_Expr) (*planv1.Expr, error) {
	all, err := b.operands(append([]*ast.Node{n.Lexpr}, n.Rexpr.GetList().GetItems()...)...)
	if err != nil {
		return nil, err
	}
	junction := "or"
	if name == "<>" {
		junction = "and"
	}
	left := all[0]
	var constants, terms []*planv1.Expr
	var others []operand
	for i, item := range all[1:] {
		if left.isRow || item.isRow || namesColumn(n.Rexpr.GetList().Items[i].ProtoReflect()) {
			others = append(others, item)
		} else {
			constants = append(constants, item.fields[0])
		}
	}
	if common, err := expr.CommonType("IN", slices.Concat(left.fields, constants)); err != nil || len(constants) < 2 || value.IsContainer(common) {
		others = all[1:]
	} else {
		common.Modifier, common.Collation = nil, nil
		term, err := b.inConstants(name, junction, left.fields[0], constants, common)
		if err != nil {
			return nil, err
		}
		terms = append(terms, term)
	}
	rest, err := mapAll(others, func(item operand) (*planv1.Expr, error) { return b.compare(name, left, item) })
	for _, field := range left.fields {
		err = cmp.Or(err, checkRepeated(field, len(others)+1))
	}
	if err != nil {
		return nil, err
	}
	return b.apply(junction, append(terms, rest...)...)
}

// inConstants compares an expression with constants, which it first converts to a type.
func (b *Binder) inConstants(name, junction string, left *planv1.Expr, constants []*planv1.Expr, t *planv1.Type) (*planv1.Expr, error) {
	constants, castErr := b.coerceAll(constants, t, Implicit)
	model, operatorErr := b.comparisonWith(name, left, t)
	if err := cmp.Or(castErr, operatorErr); err != nil {
		return nil, err
	}
	return b.compareEach(model, junction, left, constants)
}
