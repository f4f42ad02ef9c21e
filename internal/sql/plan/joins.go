package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func isInner(n *logical.Node) bool { return logical.Is[logical.Join](n) && n.Outer() == [2]bool{} }

func isLookup(n *logical.Node) bool {
	join, _ := n.Op.(logical.Join)
	return join.Lookup
}

func (r *rewriter) pushIntoJoin(n *logical.Node, where []*planv1.Expr) *logical.Node {
	n = n.With(n.Inputs...)
	join := n.Op.(logical.Join)
	bounds := []int{0, n.Inputs[0].Width(), n.Width()}
	for _, column := range nonNull(where) { // padded rows would not pass
		if column < bounds[1] {
			join.Outer[1] = false
		} else {
			join.Outer[0] = false
		}
	}
	n.Op = join
	if isInner(n) && !join.Lookup {
		return r.reorder(n, where)
	}
	n.Exprs = conjuncts(n.Exprs)
	if isInner(n) {
		n.Exprs = conjuncts(n.Exprs, where)
		where = nil
	}
	inputs := slices.Clone(n.Inputs)
	for side, in := range inputs {
		isLocal := func(e *planv1.Expr) bool { return usesOnly(e, bounds[side], bounds[side+1]) }
		var moved []*planv1.Expr
		switch {
		case !join.Outer[side]:
			moved, n.Exprs = partition(n.Exprs, func(e *planv1.Expr) bool { return isLocal(e) && !expr.MayFail(e) })
		case !join.Outer[1-side]:
			moved, where = divide(where, isLocal)
		}
		inputs[side] = r.push(in, logical.Shift(moved, -bounds[side]))
	}
	return n.With(inputs...).Where(where...)
}

// product is a tree of inner joins as a list. Its conditions refer to the columns of all members, in the written order.
type product struct {
	members    []member
	conditions []*planv1.Expr
	// positions maps each column to its position among the members that are joined so far, or to -1.
	positions []int
	// timed is set if a member has event time. Each join then gets its bounds of time, although they may fail.
	timed bool
}

// member is a node that has some columns of a product.
type member struct {
	*logical.Node
	columns []int
}

func (m member) has(column int) bool { return slices.Contains(m.columns, column) }

// own makes expressions over the product refer to the member's node.
func (m member) own(all []*planv1.Expr) []*planv1.Expr {
	return logical.Renumber(all, func(column int) int { return slices.Index(m.columns, column) })
}

func (p *product) add(n *logical.Node, start int) {
	switch {
	case isInner(n) && !isLookup(n):
		p.add(n.Inputs[0], start)
		p.add(n.Inputs[1], start+n.Inputs[0].Width())
	case logical.Is[logical.Filter](n) && !slices.ContainsFunc(n.Exprs, expr.MayFail):
		p.add(n.Inputs[0], start)
	default:
		p.members = append(p.members, member{n, columnSet(logical.Range(n.Width())).shift(start)})
		return
	}
	p.conditions = append(p.conditions, logical.Shift(n.Exprs, start)...)
}

// take removes and returns the conditions that use only the given columns. Those that may fail are included only on request.
func (p *product) take(has func(int) bool, failing bool) (taken []*planv1.Expr) {
	taken, p.conditions = partition(p.conditions, func(e *planv1.Expr) bool {
		return every(logical.Used(e), has) && (failing || !expr.MayFail(e) || p.timed && boundsTime(e))
	})
	return taken
}

func (p *product) isJoined(column int) bool { return p.positions[column] >= 0 }

func (p *product) position(column int) int { return p.positions[column] }

// link says how well a member is connected to those that are joined so far.
type link int

const (
	unconnected link = iota
	byCondition
	byFailingKey
	byKey
)

// next removes and returns the first of the best connected members.
func (p *product) next() (member, link) {
	links := make([]link, len(p.members))
	for _, e := range p.conditions {
		joined, missing := partition(logical.Used(e), p.isJoined)
		i := slices.IndexFunc(p.members, func(m member) bool { return every(missing, m.has) })
		if len(joined) == 0 || len(missing) == 0 || i < 0 {
			continue
		}
		switch _, isKey := asKey(e, p.isJoined); {
		case isKey && !expr.MayFail(e):
			links[i] = byKey
		case isKey:
			links[i] = max(links[i], byFailingKey)
		case !expr.MayFail(e):
			links[i] = max(links[i], byCondition)
		}
	}
	i := slices.Index(links, slices.Max(links))
	m := p.members[i]
	p.members = slices.Delete(p.members, i, i+1)
	return m, links[i]
}

// reorder joins on unique keys first, and then in the written order, but takes a connected member before a cross product. Conditions
// that may fail wait for the last join, unless an earlier one has no other key.
func (r *rewriter) reorder(n *logical.Node, where []*planv1.Expr) *logical.Node {
	p := product{positions: slices.Repeat([]int{-1}, n.Width())}
	p.timed = n.HasEventTime()
	p.add(n, 0)
	p.conditions = conjuncts(p.conditions, where)
	for i, m := range p.members {
		local := p.take(m.has, false)
		p.members[i].Node = r.push(m.Node, m.own(conjuncts(local, p.implied(m))))
	}
	p.joinReferences()
	var joined *logical.Node
	for width := 0; len(p.members) > 0; width = joined.Width() {
		m, how := p.next()
		for i, column := range m.columns {
			p.positions[column] = width + i
		}
		if joined == nil {
			joined = m.Node
			continue
		}
		conditions := p.take(p.isJoined, how == byFailingKey || len(p.members) == 0)
		joined = logical.Node{Op: logical.Join{}, Exprs: logical.Renumber(conditions, p.position)}.With(joined, m.Node)
	}
	return joined.Select(logical.Renumber(n.Columns(), p.position))
}

// joinKey is an equality between an expression over the left side of a join and one over the right side.
type joinKey struct {
	sides      [2]*planv1.Expr
	nullsMatch bool
}

func asKey(e *planv1.Expr, isLeft func(int) bool) (joinKey, bool) {
	a, b, nullsMatch, ok := expr.Equality(e)
	if !ok {
		return joinKey{}, false
	}
	for _, sides := range [][2]*planv1.Expr{{a, b}, {b, a}} {
		left := logical.Used(sides[0])
		right := logical.Used(sides[1])
		if len(left) > 0 && len(right) > 0 && every(left, isLeft) && !slices.ContainsFunc(right, isLeft) {
			return joinKey{sides, nullsMatch}, true
		}
	}
	return joinKey{}, false
}

// joinOf divides the conditions of a join into keys and a rest. A key is computed for every row, so one that may fail is used only if
// there is no other, and only for rows that pass the conditions on their own side.
func joinOf(n *logical.Node) *planv1.Join {
	bounds := []int{0, n.Inputs[0].Width(), n.Width()}
	isLeft := func(column int) bool { return column < bounds[1] }
	isKey := func(e *planv1.Expr) bool {
		_, ok := asKey(e, isLeft)
		return ok
	}
	equalities, rest := partition(n.Exprs, func(e *planv1.Expr) bool { return isKey(e) && !expr.MayFail(e) })
	if len(equalities) == 0 {
		equalities, rest = partition(n.Exprs, isKey)
	}
	j := &planv1.Join{
		Left:  &planv1.JoinSide{Width: uint32(bounds[1]), Outer: n.Outer()[0]},
		Right: &planv1.JoinSide{Width: uint32(n.Inputs[1].Width()), Outer: n.Outer()[1]},
	}
	if len(rest) > 0 {
		j.Condition = logical.Apply("and", rest...)
	}
	keys := logical.Map(equalities, func(e *planv1.Expr) joinKey {
		key, _ := asKey(e, isLeft)
		return key
	})
	j.NullsMatch = logical.Map(keys, func(k joinKey) bool { return k.nullsMatch })
	for i, side := range []*planv1.JoinSide{j.Left, j.Right} {
		guards, _ := partition(rest, func(e *planv1.Expr) bool { return usesOnly(e, bounds[i], bounds[i+1]) })
		guard := allTrue(logical.Shift(guards, -bounds[i]))
		for _, key := range keys {
			e := logical.Shift(key.sides[i:i+1], -bounds[i])[0]
			if guard != nil && expr.MayFail(e) {
				e = logical.When(guard, e)
			}
			side.Keys = append(side.Keys, e)
		}
	}
	return j
}
