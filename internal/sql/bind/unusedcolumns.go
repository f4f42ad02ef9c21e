package bind

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// bindTarget binds the next column of a select list. A refused column of a database's view becomes a placeholder, which the planner
// refuses only if the query needs it (rule Q76).
func (s *selection) bindTarget(n *ast.Node) (*planv1.Expr, error) {
	if s.view == nil || !s.delegates() || len(s.stmt.TargetList) != len(s.view.Columns) {
		return s.bind(n)
	}
	obstacles := s.script.Obstacles
	s.script.Obstacles = nil
	e, err := s.bind(n)
	s.script.Obstacles = obstacles
	r, ok := errors.AsType[*refusal.Error](err)
	if !ok || r.Code != notSupported && r.Code != notReady || s.mayChangeRows(n.ProtoReflect(), false) {
		return e, err
	}
	t := &logical.Template{
		Parts: []string{"NULL"}, Type: s.view.Columns[len(s.names)].Type, Refusal: within(err, s.env.offset, fmt.Sprintf("view %q", s.view.Name)),
	}
	all := &s.script.Delegation.Templates
	*all = append(*all, t)
	return expr.Delegated(len(*all)-1, t.Type, nil), nil
}

// mayChangeRows reports whether the SELECT might have other rows without a part of its select list. A function that returns rows
// multiplies them. An aggregate merges them, even from within a subquery, whose aggregates may belong to the outer query.
func (s *selection) mayChangeRows(m protoreflect.Message, inSubquery bool) bool {
	switch n := m.Interface().(type) {
	case *ast.SelectStmt:
		inSubquery = true
	case *ast.A_Expr:
		if len(n.Name) > 1 && !inSubquery { // the function of a user's operator may return rows
			return true
		}
	case *ast.FuncCall:
		overloads, err := s.overloadsOf(n)
		changes := func(o catalog.Object) bool {
			return o.ReturnsRows && !inSubquery || o.Aggregate && n.Over == nil && !s.hasFixedGrouping()
		}
		if err != nil || len(overloads) == 0 || slices.ContainsFunc(overloads, changes) {
			return true
		}
	}
	return slices.ContainsFunc(partsOf(m), func(part protoreflect.Message) bool { return s.mayChangeRows(part, inSubquery) })
}

// hasFixedGrouping reports whether a valid SELECT either has GROUP BY, or selects a bare column and so cannot aggregate.
func (s *selection) hasFixedGrouping() bool {
	isColumn := func(n *ast.Node) bool { return n.GetResTarget().Val.GetColumnRef() != nil }
	return len(s.stmt.GroupClause) > 0 || slices.ContainsFunc(s.stmt.TargetList, isColumn)
}
