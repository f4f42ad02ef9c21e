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
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// aggregate is a call with its argument, which is nil for count(*).
type aggregate struct {
	call     *planv1.AggregateCall
	argument *planv1.Expr
	// origins has the expressions from which the result takes its collation.
	origins []*planv1.Expr
	// finish is set if the result is computed from the value of the call.
	finish func(*planv1.Expr) *planv1.Expr
	// For grouping(), call is nil, and these are its arguments and its position.
	grouping []*planv1.Expr
	offset   int32
}

func (s scope) aggregate(name string, call *ast.FuncCall) (*planv1.Expr, error) {
	if s.selection == nil || s.clause == "FILTER" {
		return nil, refusal.At(call.Location, groupingError, "aggregate functions are not allowed in %s", s.clause)
	}
	a, err := s.plain("the argument of an aggregate").groupAggregate(name, call)
	if err != nil {
		return nil, err
	}
	i := s.selection.addAggregate(a)
	e := expr.Column(s.from.node.Width()+i, a.call.Type)
	if a.finish != nil {
		e = a.finish(e)
	}
	return inheritCollate(e, a.origins...), checkWidth(i+1, call.Location)
}

// addAggregate returns the position of an aggregate, and adds the aggregate if it is new.
func (s *selection) addAggregate(a aggregate) int {
	i := s.byArgument.Place(a.argument, len(s.aggregates), func(i int) bool {
		other := s.aggregates[i]
		return logical.Equal(a.argument, other.argument) && slices.EqualFunc(a.grouping, other.grouping, logical.Equal) && proto.Equal(a.call, other.call)
	})
	if i == len(s.aggregates) {
		s.aggregates = append(s.aggregates, a)
	}
	return i
}

func (s scope) bindAggregate(name string, call *ast.FuncCall) (a aggregate, err error) {
	filter, err := s.withoutWindows("FILTER").condition(call.AggFilter)
	if err != nil {
		return a, err
	}
	if expr.IsCollection(name) {
		a, err = s.collection(name, call)
	} else {
		a, err = s.accumulation(name, call)
	}
	if filter != nil && err == nil {
		a.argument = logical.When(filter[0], typed(a.argument))
	}
	return a, err
}

// accumulation binds an aggregate that does not depend on the order of its rows.
func (s scope) accumulation(name string, call *ast.FuncCall) (a aggregate, err error) {
	if a.origins, err = s.bindAll(call.Args); err != nil {
		return a, err
	}
	a.argument = cmp.Or(a.origins...)
	if a.argument == nil && call.AggFilter != nil && name == "count" {
		a.argument = logical.True()
	}
	if a.call, a.argument, err = s.scalar.Aggregate(name, a.argument, call.AggDistinct, call.Location); err != nil {
		return a, err
	}
	if len(call.Args) != 1 && !call.AggStar {
		return a, refusal.At(call.Location, undefinedFunction, "the aggregate %s takes one argument, got %d", name, len(call.Args))
	}
	return a, only(call, call.Location, "funcname", "args", "agg_filter", "agg_star", "agg_distinct", "over", "funcformat")
}

// addGroup returns the position of an expression among the groups, and adds it if it is new.
func (s *selection) addGroup(n *ast.Node) (_ int, err error) {
	target := -1
	if !slices.Contains(fieldNames(s.from.fields), bareName(n)) { // unlike in ORDER BY, a column of FROM hides an alias
		if target, err = s.namedTarget(n, "GROUP BY"); err != nil {
			return 0, err
		}
	}
	var e *planv1.Expr
	if target >= 0 {
		e = typed(s.targets[target])
		s.targets[target] = e
	} else if e, err = s.plain("GROUP BY").bindTyped(n); err != nil {
		return 0, err
	}
	offset := scalar.Offset(n)
	if slices.ContainsFunc(logical.Used(e), func(i int) bool { return i >= s.from.node.Width() }) {
		return 0, refusal.At(offset, groupingError, "aggregate and window functions are not allowed in GROUP BY")
	}
	position := logical.Intern(&s.groups, e)
	return position, cmp.Or(s.scalar.CheckEquality(e.Type, offset), checkWidth(len(s.groups), offset))
}

// grouped returns the aggregation with its HAVING, and makes the other expressions refer to its columns.
func (s *selection) grouped() (*logical.Node, error) {
	if err := s.checkGroupingCalls(); err != nil {
		return nil, err
	}
	s.alignLists()
	lists := [][]*planv1.Expr{s.targets, s.having, s.windowInputs}
	declared := len(s.groups)
	for _, e := range slices.Concat(lists...) {
		if err := s.addDependent(e); err != nil {
			return nil, err
		}
	}
	for _, list := range lists {
		for i, e := range list {
			list[i] = logical.Rewrite(e, s.groupedColumn)
		}
	}
	n := logical.Aggregate{Keys: len(s.groups), Dependent: len(s.groups) - declared}
	inputs, known := slices.Clone(s.groups), logical.Directory{}
	for i, e := range inputs {
		known.Place(e, i, func(int) bool { return false })
	}
	for _, a := range s.aggregates {
		if a.argument != nil {
			a.call.Column = new(uint32(known.Intern(&inputs, a.argument)))
		}
		if a.call != nil {
			n.Calls = append(n.Calls, a.call)
		}
	}
	in, inputs, _ := expandAll(s.from.node, inputs)
	whole := logical.New(n, in.Select(inputs))
	if len(s.sets) <= 1 {
		return s.padSet(whole, logical.Range(n.Keys)).Where(s.having...), nil
	}
	union, err := s.unionOfSets(whole)
	if err != nil {
		return nil, err
	}
	return union.Where(s.having...), nil
}

// groupedColumn returns the column of the aggregation that has the value of e, or nil.
func (s *selection) groupedColumn(e *planv1.Expr) *planv1.Expr {
	width := s.from.node.Width()
	column, isColumn := logical.ColumnOf(e)
	switch {
	case column >= firstWindowColumn:
		return e
	case column >= width:
		return expr.Column(len(s.groups)+column-width, e.Type)
	case !isColumn && e.GetCall() == nil:
		return nil
	}
	i := logical.Index(s.groups, e)
	if i < 0 && isColumn {
		i = logical.Index(s.groups, s.from.node.Column(column))
	}
	if i < 0 {
		return nil
	}
	return expr.Column(i, e.Type)
}

// addDependent adds the ungrouped columns of e to the groups, if a grouped primary key determines them. It refuses any others.
func (s *selection) addDependent(e *planv1.Expr) error {
	if s.groupedColumn(e) != nil {
		return nil
	}
	if i, ok := logical.ColumnOf(e); ok {
		if !slices.ContainsFunc(s.from.keyed, func(t keyedTable) bool { return t.start <= i && i < t.start+t.width && s.groupsByKey(t) }) {
			return refusal.At(s.mentions[i].offset, groupingError,
				"column %q must appear in the GROUP BY clause or be used in an aggregate function", s.mentions[i].name)
		}
		s.groups = append(s.groups, s.from.node.Column(i))
	}
	for _, argument := range logical.Arguments(e) {
		if err := s.addDependent(argument); err != nil {
			return err
		}
	}
	return nil
}

func (s *selection) groupsByKey(t keyedTable) bool {
	if len(s.sets) > 1 {
		return false
	}
	return !slices.ContainsFunc(t.key, func(i uint32) bool { return logical.Index(s.groups, s.from.node.Column(t.start+int(i))) < 0 })
}
