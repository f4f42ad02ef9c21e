package bind

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// subscripted is a call of array_agg with a constant subscript.
type subscripted struct {
	call  *ast.FuncCall
	index *planv1.Expr
}

// pickedElement binds (array_agg(...))[n] without building the array (rule Q56). For any other subscript it returns nil.
// The planner then sees a single value.
func (s scope) pickedElement(n *ast.A_Indirection) (*planv1.Expr, error) {
	call, subscript := n.Arg.GetFuncCall(), n.Indirection[0].GetAIndices()
	if call == nil || builtinName(call) != "array_agg" || len(n.Indirection) > 1 || subscript == nil || subscript.IsSlice {
		return nil, nil
	}
	s.picked = subscripted{call, pickedIndex(subscript.Uidx)}
	if s.picked.index == nil {
		return nil, nil
	}
	e, err := s.bind(n.Arg)
	switch {
	case err != nil:
		return nil, err
	case e.Type.Kind == planv1.Kind_KIND_ARRAY: // it collects arrays, or belongs to an outer query
		return expr.Subscript(e, s.picked.index), nil
	case e.Type.Kind == planv1.Kind_KIND_OTHER: // only the database can take this array apart
		return nil, nil
	}
	return e, nil
}

// pickedIndex returns a subscript that is an integer, or nil.
func pickedIndex(n *ast.Node) *planv1.Expr {
	if index := n.GetAConst().GetIval(); index != nil {
		return expr.Constant(value.Int(int64(index.Ival)), value.TypeOf(planv1.Kind_KIND_INT4))
	}
	return nil
}

// alignLists gives all lists of a group the same last sort key, so that they agree on the order of tied rows (rule Q57).
func (s *selection) alignLists() {
	var lists []*aggregate
	var elements []*planv1.Expr
	for i, a := range s.aggregates {
		if expr.IsList(a.call) && !a.call.Distinct {
			lists = append(lists, &s.aggregates[i])
			logical.Intern(&elements, a.argument)
		}
	}
	if len(elements) < 2 {
		return
	}
	key := logical.Apply("tiebreaker", elements...)
	for _, a := range lists {
		a.argument = logical.Rewrite(a.argument, func(e *planv1.Expr) *planv1.Expr {
			parts := expr.PartsOf(e)
			if parts == nil {
				return nil
			}
			a.call.Order = append(a.call.Order, &planv1.SortKey{Column: uint32(len(parts)), Type: key.Type})
			return expr.Element(append(slices.Clip(parts), key))
		})
	}
}

// collected returns the query of ARRAY(SELECT ...) as a query with one row. Its array is NULL instead of empty.
func (s scope) collected(q *query, offset int32) (*query, error) {
	if len(q.names) != 1 {
		return nil, refusal.At(offset, syntaxError, "subquery must return only one column")
	}
	call, parts, err := s.scalar.Collection("array_agg", q.node.Columns()[:1], offset)
	if err := cmp.Or(err, q.unsortable, checkOwnOrder(&planv1.Top{Order: q.order}, q.sorted, "ARRAY", offset),
		s.checkOrdered(len(q.order) == 0, "ARRAY", offset)); err != nil {
		return nil, err
	}
	call.Type = value.ArrayOf(q.node.Types[0])
	call.Column = new(uint32(0))
	call.Order = keysAmong(&parts, q.order, q.node)
	in := q.node.Select([]*planv1.Expr{expr.Element(parts)})
	return &query{names: q.names, node: logical.New(logical.Aggregate{Calls: []*planv1.AggregateCall{call}}, in)}, nil
}

// keysAmong adds the columns by which a node is sorted to the parts of an element, and returns the order of those parts.
func keysAmong(parts *[]*planv1.Expr, order []*planv1.SortKey, n *logical.Node) []*planv1.SortKey {
	return logical.Map(order, func(key *planv1.SortKey) *planv1.SortKey {
		key = proto.CloneOf(key)
		key.Column = uint32(logical.Intern(parts, n.Column(int(key.Column))))
		return key
	})
}
