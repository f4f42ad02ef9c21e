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

func checkWithinGroup(name string, call *ast.FuncCall) error {
	switch needed := expr.TakesWithinGroup(name); {
	case needed && !call.AggWithinGroup:
		return refusal.At(call.Location, wrongObject, "WITHIN GROUP is required for ordered-set aggregate %s", name)
	case needed && len(call.AggOrder) != 1:
		return refusal.At(call.Location, undefinedFunction, "%s takes one value in WITHIN GROUP, got %d", name, len(call.AggOrder))
	case !needed && call.AggWithinGroup:
		return refusal.At(call.Location, wrongObject, "%s is not an ordered-set aggregate, so it cannot have WITHIN GROUP", name)
	}
	return nil
}

// bindAll binds a list of expressions.
func (s scope) bindAll(nodes []*ast.Node) (all []*planv1.Expr, _ error) {
	for _, n := range nodes {
		e, err := s.bind(n)
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}

// collection binds string_agg or one of its kin. The arguments and sort keys become one value, so the planner needs no rules for them.
func (s scope) collection(name string, call *ast.FuncCall) (a aggregate, err error) {
	args, argsErr := s.bindAll(call.Args)
	keys, keysErr := s.bindAll(logical.Map(call.AggOrder, func(n *ast.Node) *ast.Node { return n.GetSortBy().Node }))
	if err := cmp.Or(argsErr, keysErr, checkWithinGroup(name, call), checkWidth(len(keys), call.Location)); err != nil {
		return a, err
	}
	keys = logical.Map(keys, typed)
	if call.AggWithinGroup {
		args = append(args, keys...)
		keys = args[len(args)-1:] // the key is converted with the arguments
	}
	var parts []*planv1.Expr
	if a.call, parts, err = s.scalar.Collection(name, args, call.Location); err != nil {
		return a, err
	}
	if s.picked.call == call && args[0].Type.Kind != planv1.Kind_KIND_ARRAY {
		expr.Pick(a.call)
		parts = slices.Insert(parts, 0, s.picked.index)
	}
	a.origins = logical.Map(args, typed)
	for i, e := range keys {
		key, err := sortKey(call.AggOrder[i].GetSortBy(), logical.Intern(&parts, e), e.Type)
		if err := cmp.Or(err, s.checkListOrder(e, scalar.Offset(call.AggOrder[i]))); err != nil {
			return a, err
		}
		if call.AggDistinct && logical.Index(a.origins, e) < 0 {
			return a, refusal.At(call.Location, badReference, "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list")
		}
		a.call.Order = append(a.call.Order, key)
	}
	a.call.Distinct = call.AggDistinct
	for i := 0; i < len(a.origins) && call.AggDistinct && err == nil; i++ {
		var e *planv1.Expr
		e, err = s.distinctKey(a.origins[i], call.Location)
		a.call.Order = append(a.call.Order, &planv1.SortKey{Column: uint32(logical.Intern(&parts, e)), Type: e.Type})
	}
	if len(a.call.Order) == 0 && call.Over == nil {
		a.call.Order = keysAmong(&parts, s.from.listOrder(), s.from.node)
	}
	a.argument = expr.Element(parts)
	return a, cmp.Or(err, checkOwnOrder(&planv1.Top{Order: a.call.Order}, s.from.sorted && call.Over == nil, name, call.Location),
		s.checkOrdered(len(a.call.Order) == 0 && call.Over == nil, name, call.Location),
		only(call, call.Location, "funcname", "args", "agg_filter", "agg_distinct", "agg_order", "agg_within_group", "over", "funcformat"))
}

// distinctKey returns the sort key for an argument of a list with DISTINCT, which PostgreSQL sorts (rule Q57).
func (s scope) distinctKey(e *planv1.Expr, offset int32) (*planv1.Expr, error) {
	switch err := s.scalar.CheckEquality(e.Type, offset); {
	case err != nil || e.GetConstant() != nil:
		return e, err
	case e.Type.Kind == planv1.Kind_KIND_JSONB && expr.CheckOrder(s.scalar.Session, value.TypeOf(planv1.Kind_KIND_TEXT)) == nil:
		return logical.Apply("jsonb_order", e), nil
	case s.home == nil: // no database could sort the list, and the query asks for no order
		return e, nil
	}
	return e, s.checkListOrder(e, offset)
}

// checkListOrder refuses a key by which the nodes cannot sort a list.
func (s scope) checkListOrder(key *planv1.Expr, offset int32) error {
	return s.scalar.CheckOrder(key.Type, offset)
}
