package bind

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var subqueryUses = map[ast.SubLinkType]logical.Use{
	ast.SubLinkType_EXPR_SUBLINK: logical.Scalar, ast.SubLinkType_EXISTS_SUBLINK: logical.Exists,
	ast.SubLinkType_ANY_SUBLINK: logical.Some, ast.SubLinkType_ALL_SUBLINK: logical.Some, ast.SubLinkType_ARRAY_SUBLINK: logical.Scalar,
}

// knownSubquery is a subquery that has an id.
type knownSubquery struct {
	link *ast.SubLink
	id   int
}

// subLink binds a subquery in an expression as a placeholder, whose arguments are the outer values that the subquery reads.
func (s scope) subLink(link *ast.SubLink) (*planv1.Expr, error) {
	if s.clause == inFunction {
		return nil, refusal.Unsupported(link.Location, "a subquery in a function", "pass the subquery as an argument, or use CREATE VIEW")
	}
	use, isArray := subqueryUses[link.SubLinkType], link.SubLinkType == ast.SubLinkType_ARRAY_SUBLINK
	row := &outerRow{scope: s}
	env := s.env.inside(row)
	env.needsNoColumns = use == logical.Exists
	q, err := s.subquery(env, link.Subselect)
	if err == nil && isArray {
		q, err = s.collected(q, link.Location)
	}
	if err != nil {
		return nil, err
	}
	sub := &logical.Subquery{Use: use, Query: q.visible(), Offset: s.env.position(link.Location)}
	t := logical.True().Type
	switch use {
	case logical.Scalar:
		if len(q.names) != 1 {
			return nil, refusal.At(link.Location, syntaxError, "subquery must return only one column")
		}
		t = sub.Query.Types[0]
		scalar.NameSubquery(link, q.names[0])
	case logical.Some:
		if sub.Test, err = row.rowTest(link, sub.Query); err != nil {
			return nil, err
		}
	}
	sub.Parameters = row.Parameters
	e := expr.Subquery(s.identify(link, sub), t, row.Arguments)
	if link.SubLinkType == ast.SubLinkType_ALL_SUBLINK {
		e = logical.Apply("not", e)
	}
	if isArray {
		e = logical.Apply("coalesce", e, expr.Constant(value.EmptyArray(), t))
	}
	return e, cmp.Or(s.spendOnTree(sub.Query, 0), s.spend(len(s.from.subqueries)))
}

// rowTest binds the comparison of IN, ANY or ALL. Its left side becomes parameters.
func (r *outerRow) rowTest(link *ast.SubLink, q *logical.Node) (*planv1.Expr, error) {
	nodes := []*ast.Node{link.Testexpr}
	if row := link.Testexpr.GetRowExpr(); row != nil {
		nodes = row.Args
	}
	var left []*planv1.Expr
	for _, n := range nodes {
		e, err := r.bind(n)
		if err != nil {
			return nil, err
		}
		if e.GetConstant() == nil && !isUntyped(e) {
			e = r.parameter(e)
		}
		left = append(left, e)
	}
	return r.scalar.RowTest(link, left, q.Columns())
}

// identify returns the id of a subquery. A repeated subquery has one id, so that it matches itself in GROUP BY or ORDER BY.
func (s scope) identify(link *ast.SubLink, q *logical.Subquery) int {
	for _, known := range s.from.subqueries {
		if scalar.SameSyntax(known.link.ProtoReflect(), link.ProtoReflect()) {
			return known.id
		}
	}
	id := s.script.Subqueries.Add(q)
	s.from.subqueries = append(s.from.subqueries, knownSubquery{link, id})
	return id
}

func refuseRowSubquery(e *ast.A_Expr) error {
	return forbid(e.Lexpr.GetRowExpr() != nil && e.Rexpr.GetSubLink() != nil, e.Location, "comparing a row with a subquery of one row",
		"write (a, b) IN (SELECT ...), or use ANY")
}

// computedRows moves the rows of VALUES that have subqueries, parameters or now() into projections.
func computedRows(rows [][]*planv1.Expr) *logical.Node {
	varies := func(e *planv1.Expr) bool { return expr.ParameterOf(e) >= 0 || expr.IsNow(e) || expr.IsDelegated(e) }
	var constants logical.Values
	var parts []*logical.Node
	for _, row := range rows {
		if slices.ContainsFunc(row, logical.HasSubquery) || logical.AnyPart(varies, row...) {
			parts = append(parts, logical.Unit().Select(row))
		} else {
			constants.Rows = append(constants.Rows, row)
		}
	}
	if len(constants.Rows) > 0 {
		parts = append(parts, &logical.Node{Op: constants, Types: logical.Map(rows[0], (*planv1.Expr).GetType)})
	}
	if len(parts) == 1 {
		return parts[0]
	}
	return unionAll(parts...)
}
