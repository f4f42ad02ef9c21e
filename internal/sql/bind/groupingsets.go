package bind

import (
	"cmp"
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

const (
	// maxGroupingSets limits the sets of one GROUP BY, each of which takes an operator.
	maxGroupingSets = 64
	// maxGroupingArguments is the number of bits in the result of grouping().
	maxGroupingArguments = 31
)

// groupingSet has positions in the groups of a selection, in order and without duplicates.
type groupingSet []int

func (s *selection) groupBy(list []*ast.Node) error {
	sets, err := s.setsOfList(list)
	if err != nil {
		return err
	}
	if s.stmt.GroupDistinct {
		slices.SortFunc(sets, slices.Compare)
		sets = slices.CompactFunc(sets, slices.Equal)
	}
	s.sets = sets
	for i, e := range s.groups {
		// A constant key must become null in the sets that omit it. Once constants are folded, the binder cannot distinguish
		// that key from an equal constant elsewhere in the query.
		if len(logical.Used(e)) == 0 && slices.ContainsFunc(sets, func(set groupingSet) bool { return !slices.Contains(set, i) }) {
			return refusal.Unsupported(scalar.Offset(list[0]), "a constant in only some grouping sets", "make it a column of a derived table")
		}
	}
	return nil
}

// setsOfList returns each combination of one set from every item.
func (s *selection) setsOfList(list []*ast.Node) ([]groupingSet, error) {
	all := []groupingSet{nil}
	for _, n := range list {
		sets, err := s.setsOfItem(n)
		if err := cmp.Or(err, checkSetCount(len(all)*len(sets), scalar.Offset(n)), s.spend(len(all)-1)); err != nil {
			return nil, err
		}
		all = combineSets(all, sets)
	}
	return all, nil
}

func (s *selection) setsOfItem(n *ast.Node) ([]groupingSet, error) {
	switch {
	case n.GetGroupingSet() != nil:
		return s.expandSets(n.GetGroupingSet())
	case n.GetRowExpr().GetRowFormat() == ast.CoercionForm_COERCE_IMPLICIT_CAST:
		return s.setsOfList(n.GetRowExpr().Args)
	}
	i, err := s.addGroup(n)
	return []groupingSet{{i}}, err
}

// expandSets lists the sets of (), ROLLUP, CUBE or GROUPING SETS.
func (s *selection) expandSets(g *ast.GroupingSet) (all []groupingSet, _ error) {
	if g.Kind != ast.GroupingSetKind_GROUPING_SET_SETS {
		all = []groupingSet{nil}
	}
	for _, n := range g.Content {
		sets, err := s.setsOfItem(n)
		if err != nil {
			return nil, err
		}
		switch g.Kind {
		case ast.GroupingSetKind_GROUPING_SET_ROLLUP:
			sets = combineSets(all[len(all)-1:], sets)
		case ast.GroupingSetKind_GROUPING_SET_CUBE:
			sets = combineSets(all, sets)
		}
		all = append(all, sets...)
		if err := checkSetCount(len(all), g.Location); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func combineSets(lefts, rights []groupingSet) (all []groupingSet) {
	for _, left := range lefts {
		for _, right := range rights {
			set := slices.Concat(left, right)
			slices.Sort(set)
			all = append(all, slices.Compact(set))
		}
	}
	return all
}

func checkSetCount(count int, offset int32) error {
	if count > maxGroupingSets {
		return refusal.At(offset, "54001", "GROUP BY may have at most %d grouping sets", maxGroupingSets).
			WithHint("list only the sets that you need in GROUPING SETS")
	}
	return nil
}

// groupingCall binds grouping(), which has the scope of an aggregate, and takes a column among the aggregates.
func (s scope) groupingCall(call *ast.GroupingFunc) (*planv1.Expr, error) {
	if s.env.outer != nil && s.readsOnlyOuter(&ast.FuncCall{Args: call.Args}) {
		row := s.env.outer.rows[0]
		e, err := row.groupingCall(call)
		if err != nil {
			return nil, err
		}
		return row.parameter(e), nil
	}
	if s.selection == nil || s.clause == "FILTER" {
		return nil, refusal.At(call.Location, groupingError, "grouping operations are not allowed in %s", s.clause)
	}
	if len(call.Args) > maxGroupingArguments {
		return nil, refusal.At(call.Location, "54023", "GROUPING may have at most %d arguments", maxGroupingArguments)
	}
	args, err := s.plain("the arguments of GROUPING").bindAll(call.Args)
	if err != nil {
		return nil, err
	}
	i := s.selection.addAggregate(aggregate{grouping: logical.Map(args, typed), offset: call.Location})
	return expr.Column(s.from.node.Width()+i, value.TypeOf(planv1.Kind_KIND_INT4)), checkWidth(i+1, call.Location)
}

func (s *selection) checkGroupingCalls() error {
	for _, a := range s.aggregates {
		if slices.ContainsFunc(a.grouping, func(e *planv1.Expr) bool { return logical.Index(s.groups, e) < 0 }) {
			return refusal.At(a.offset, groupingError, "arguments to GROUPING must be grouping expressions of the associated query level")
		}
	}
	return nil
}

// unionOfSets repeats an aggregation by all groups for each grouping set.
func (s *selection) unionOfSets(whole *logical.Node) (*logical.Node, error) {
	if err := s.spendOnTree(whole, 0); err != nil {
		return nil, err
	}
	in := sharedInput(whole.Inputs[0], len(s.sets))
	return unionAll(logical.Map(s.sets, func(set groupingSet) *logical.Node {
		return s.padSet(regroup(in, set, whole.Op.(logical.Aggregate).Calls), set)
	})...), nil
}

// sharedInput makes all readers see the same choice among ties, and use the same joins. Sessions stay apart, to merge with their aggregates.
func sharedInput(in *logical.Node, readers int) *logical.Node {
	in = logical.New(logical.Named{Readers: readers}, in)
	if !in.Any(logical.Is[logical.Join]) || in.Any(logical.Is[logical.Sessions]) {
		return in
	}
	return logical.New(logical.Shared{Readers: readers, Needed: new([]int)}, in)
}

// regroup aggregates by the columns of one set.
func regroup(in *logical.Node, set groupingSet, calls []*planv1.AggregateCall) *logical.Node {
	n := logical.Aggregate{Keys: len(set), Calls: logical.Map(calls, proto.CloneOf)}
	inputs := logical.Map(set, in.Column)
	for _, c := range n.Calls {
		if c.Column != nil {
			*c.Column = uint32(logical.Intern(&inputs, in.Column(int(*c.Column))))
		}
	}
	return logical.New(n, in.Select(inputs))
}

// padSet adds a null for each group that a set lacks, and the results of grouping(), to the aggregation by that set.
func (s *selection) padSet(n *logical.Node, set groupingSet) *logical.Node {
	columns := logical.Map(s.groups, func(e *planv1.Expr) *planv1.Expr { return logical.Null(e.Type) })
	for i, group := range set {
		columns[group] = n.Column(i)
	}
	next := len(set)
	for _, a := range s.aggregates {
		if a.call == nil {
			columns = append(columns, s.groupingBits(a.grouping, set))
			continue
		}
		columns = append(columns, n.Column(next))
		next++
	}
	return n.Select(columns)
}

func (s *selection) groupingBits(args []*planv1.Expr, set groupingSet) *planv1.Expr {
	var bits int64
	for _, e := range args {
		bits <<= 1
		if !slices.Contains(set, logical.Index(s.groups, e)) {
			bits |= 1
		}
	}
	return expr.Constant(value.Int(bits), value.TypeOf(planv1.Kind_KIND_INT4))
}
