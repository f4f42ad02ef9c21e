package plan

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// columnSet is a sorted list of columns without duplicates.
type columnSet []int

func setOf(lists ...[]int) columnSet {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

// position returns the number of columns in s that are less than the given one.
func (s columnSet) position(column int) int {
	i, _ := slices.BinarySearch(s, column)
	return i
}

func (s columnSet) has(column int) bool {
	_, found := slices.BinarySearch(s, column)
	return found
}

// cut returns the columns before `at`, and the others counted from `at`.
func (s columnSet) cut(at int) (before, after columnSet) {
	i := s.position(at)
	return s[:i], s[i:].shift(-at)
}

func (s columnSet) shift(distance int) columnSet {
	return logical.Map(s, func(i int) int { return i + distance })
}

func pick[T any](all []T, positions []int) []T {
	return logical.Map(positions, func(i int) T { return all[i] })
}

// narrow returns a node that emits only the needed columns of n, and computes and stores no more than those require.
func narrow(n *logical.Node, needed columnSet) *logical.Node {
	pruned, emitted := prune(*n, needed)
	return pruned.Select(logical.Renumber(logical.Map(needed, n.Column), emitted.position))
}

// prune is like narrow, but may keep further columns. It returns the columns that it has kept.
func prune(n logical.Node, needed columnSet) (*logical.Node, columnSet) {
	switch op := n.Op.(type) {
	case logical.Scan:
		n.Op = logical.Scan{Table: op.Table, Picks: pick(op.Picks, needed)}
		return n.With(), needed
	case logical.Values:
		n.Op = logical.Values{Rows: logical.Map(op.Rows, func(row []*planv1.Expr) []*planv1.Expr { return pick(row, needed) })}
		n.Types = pick(n.Types, needed)
		return &n, needed
	case logical.Union:
		n.Types = pick(n.Types, needed)
		return n.With(logical.Map(n.Inputs, func(in *logical.Node) *logical.Node { return narrow(in, needed) })...), needed
	case logical.Project:
		values := pick(n.Exprs, needed)
		in, emitted := prune(*n.Inputs[0], logical.Used(values...))
		return in.Select(logical.Renumber(values, emitted.position)), needed
	case logical.Filter, logical.Repeat, logical.Clock:
		in, emitted := prune(*n.Inputs[0], setOf(needed, logical.Used(n.Exprs...)))
		n.Exprs = logical.Renumber(n.Exprs, emitted.position)
		return n.With(in), emitted
	case logical.Join:
		needed = setOf(needed, logical.Used(n.Exprs...))
		left, right := needed.cut(n.Inputs[0].Width())
		n.Exprs = logical.Renumber(n.Exprs, needed.position)
		return n.With(narrow(n.Inputs[0], left), narrow(n.Inputs[1], right)), needed
	case logical.Shared:
		*op.Needed = setOf(*op.Needed, needed)
		return prune(*n.Inputs[0], *op.Needed)
	case logical.Aggregate:
		return pruneAggregate(n, op, needed)
	case logical.Expand:
		return pruneExpand(n.Inputs[0], op, needed)
	case logical.AsOf:
		return pruneAsOf(n, op, needed)
	case logical.Hop:
		return pruneHop(n, needed)
	case logical.Sessions:
		return pruneSessions(n, op, needed)
	case logical.Top:
		return pruneTop(n.Inputs[0], op, needed)
	case logical.Window:
		return pruneWindow(n.Inputs[0], op, needed)
	case logical.Named:
		return prune(*n.Inputs[0], logical.Range(n.Width())) // a named query keeps all its columns
	case logical.Lateral, logical.ClockRow, logical.Delegate:
	}
	panic(misplaced(&n))
}

func pruneAggregate(n logical.Node, op logical.Aggregate, needed columnSet) (*logical.Node, columnSet) {
	_, calls := needed.cut(op.Keys)
	if op.Keys+len(calls) == 0 {
		return logical.Unit(), nil
	}
	op.Calls = logical.Map(pick(op.Calls, calls), proto.CloneOf)
	withArgument, _ := partition(op.Calls, func(c *planv1.AggregateCall) bool { return c.Column != nil })
	inputs := setOf(logical.Range(op.Keys), logical.Map(withArgument, func(c *planv1.AggregateCall) int { return int(*c.Column) }))
	for _, c := range withArgument {
		*c.Column = uint32(inputs.position(int(*c.Column)))
	}
	return logical.New(op, narrow(n.Inputs[0], inputs)), setOf(logical.Range(op.Keys), needed)
}

func pruneTop(in *logical.Node, top logical.Top, needed columnSet) (*logical.Node, columnSet) {
	top.Top = proto.CloneOf(top.Top)
	top.EmitsRank = needed.has(in.Width())
	if !top.EmitsRank && top.Limit == nil && top.Offset == 0 {
		return prune(*in, needed)
	}
	return prunePartitions(in, top, needed)
}

func pruneWindow(in *logical.Node, w logical.Window, needed columnSet) (*logical.Node, columnSet) {
	_, results := needed.cut(in.Width())
	if len(results) == 0 {
		return prune(*in, needed)
	}
	w.Calls = pick(w.Calls, results)
	return prunePartitions(in, w, needed)
}

func prunePartitions(in *logical.Node, op logical.Partitioned, needed columnSet) (*logical.Node, columnSet) {
	needed = setOf(needed, op.Reads())
	inputs, _ := needed.cut(in.Width())
	return logical.New(op.Renumbered(inputs.position), narrow(in, inputs)), needed
}
