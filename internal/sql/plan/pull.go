package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// pulled is a part of a subquery whose parameters are pulled to the top. For an outer row, it has the `values` of the rows of `node`
// that meet the `conditions`. Only values and conditions have parameters.
type pulled struct {
	node               *logical.Node
	values, conditions []*planv1.Expr
	// domain has the columns of the domain, once the node is joined with it. They take the place of all conditions.
	domain []*planv1.Expr
	// hasDefault is set for an aggregate without groups. If no row of the node matches, the values are computed from nulls.
	hasDefault bool
}

// shifted returns p as the right side of a join.
func (p pulled) shifted(distance int) pulled {
	p.values = logical.Shift(p.values, distance)
	p.conditions = logical.Shift(p.conditions, distance)
	if p.domain != nil {
		p.domain = logical.Shift(p.domain, distance)
	}
	return p
}

// marked gives p one value, which is never null.
func marked(p pulled) pulled {
	p.node = p.node.Select(append(p.node.Columns(), logical.True()))
	p.values = p.node.Columns()[p.node.Width()-1:]
	return p
}

// padded makes the values null where an outer join pads the node with nulls.
func (p pulled) padded() pulled {
	if onlyColumns(p.values) {
		return p
	}
	mark := marked(p)
	p.node = mark.node
	p.values = paddedBy(mark.values[0], p.values)
	return p
}

func (p pulled) hasOneRow() bool {
	grouping, isAggregate := p.node.Op.(logical.Aggregate)
	return !p.isCorrelated() && (isUnit(p.node) || isAggregate && grouping.Keys == 0)
}

func (p pulled) isCorrelated() bool { return len(p.conditions)+len(p.domain) > 0 }

func (c *correlation) pull(n *logical.Node) pulled {
	switch {
	case logical.Is[logical.Project](n):
		p := c.pull(n.Inputs[0])
		p.values = c.inline(n.Exprs, p.values)
		if !p.hasDefault {
			p.values = c.fillFrom(p.domain, p.values)
		}
		return p
	case logical.Is[logical.Filter](n):
		p := c.pullRows(n.Inputs[0])
		return c.where(p, c.inline(n.Exprs, p.values))
	case logical.Is[logical.Shared](n) && n.Op.(logical.Shared).Readers < 2:
		return c.pull(n.Inputs[0])
	case !c.isDependent(n):
		return pulled{node: c.onDemand(n), values: n.Columns()}
	}
	if _, ok := c.pulled[n]; !ok {
		c.pulled[n] = c.pullOperator(n)
	}
	return c.pulled[n]
}

// pullRows is like pull, but the result has no default.
func (c *correlation) pullRows(n *logical.Node) pulled {
	p := c.pull(n)
	if p.hasDefault {
		return c.withDomain(p)
	}
	return p
}

func (c *correlation) pullOperator(n *logical.Node) pulled {
	inputs := logical.Map(n.Inputs, c.pullRows)
	p := inputs[0]
	switch op := n.Op.(type) {
	case logical.Aggregate:
		return c.aggregate(op, p)
	case logical.Top, logical.Window:
		return c.partitions(op.(logical.Partitioned), p)
	case logical.Expand:
		return c.pullExpand(op, p)
	case logical.Union:
		return c.union(n, inputs)
	case logical.Join:
		if !op.Lookup {
			return c.pullJoin(n, p, inputs[1])
		}
	case logical.Repeat: // its count comes from an aggregate, and so has no parameter
		p.node = logical.Node{Op: logical.Repeat{}, Exprs: c.inline(n.Exprs, p.values)}.With(p.node)
		return p
	case logical.Shared, logical.Named:
		p.node = n.With(p.node)
		return p
	case logical.Scan, logical.Values, logical.Filter, logical.Project, logical.Lateral, logical.Hop, logical.Sessions, logical.Clock,
		logical.ClockRow, logical.Delegate, logical.AsOf:
	}
	err := refusal.Unsupported(c.offset, "a column of an outer query in the input of lookup, hop or session", "move the condition to an outer WHERE")
	return pulled{node: c.refuse(n, err), values: n.Columns()}
}

// where adds conditions over p's node. One that may fail waits for the conditions with parameters, which may remove its row.
func (c *correlation) where(p pulled, conditions []*planv1.Expr) pulled {
	conditions = conjuncts(c.fillFrom(p.domain, slices.Concat(p.conditions, conditions)))
	p.conditions, conditions = partition(conditions, func(e *planv1.Expr) bool { return p.domain == nil && (c.hasParameter(e) || isRisky(e)) })
	p.node = p.node.Where(conditions...)
	return p
}

func (c *correlation) union(n *logical.Node, inputs []pulled) pulled {
	branches := logical.Map(inputs, func(p pulled) *logical.Node {
		p = c.withDomain(p)
		return p.node.Select(slices.Concat(p.values, p.domain))
	})
	all := logical.UnionOf(slices.Concat(n.Types, branches[0].Types[n.Width():]), branches...)
	return pulled{node: all, values: n.Columns(), domain: all.Columns()[n.Width():]}
}

func (c *correlation) pullJoin(n *logical.Node, left, right pulled) pulled {
	switch n.Outer() {
	case [2]bool{false, false}:
		return c.innerJoin(n, left, right)
	case [2]bool{true, false}:
		return c.leftJoin(n, left, right)
	case [2]bool{true, true}:
		return c.fullJoin(n, left, right)
	}
	mirror, columns := mirrored(n)
	p := c.leftJoin(mirror, right, left)
	p.values = logical.Substitute(columns, p.values)
	return p
}

// mirrored returns a join with its sides exchanged, and the columns of n in that join.
func mirrored(n *logical.Node) (*logical.Node, []*planv1.Expr) {
	position := func(i int) int { return (i + n.Inputs[1].Width()) % n.Width() }
	mirror := n.With(n.Inputs[1], n.Inputs[0])
	mirror.Op = logical.Join{Outer: [2]bool{n.Outer()[1], n.Outer()[0]}, Lookup: isLookup(n)}
	mirror.Exprs = logical.Renumber(n.Exprs, position)
	return mirror, logical.Renumber(n.Columns(), position)
}

// pair returns the values of a join, and its conditions together with the conditions of its right side.
func (c *correlation) pair(n *logical.Node, left, right pulled) (values, on []*planv1.Expr) {
	right = right.shifted(left.node.Width())
	values = slices.Concat(left.values, right.values)
	on = slices.Concat(right.conditions, c.inline(n.Exprs, values))
	if left.domain != nil {
		on = append(on, identical(right.domain, left.domain)...)
	}
	return c.fillFrom(left.domain, values), c.fillFrom(left.domain, on)
}

func (c *correlation) innerJoin(n *logical.Node, left, right pulled) pulled {
	// Sides that only the outer row connects would form a cross product.
	if right.domain == nil && c.anyParameter(left.conditions) && c.anyParameter(right.conditions) && len(joinOf(n).Left.Keys) == 0 {
		left = c.withDomain(left)
	}
	values, on := c.pair(n, left, right)
	p := pulled{node: joinNodes(left.node, right.node, n.Outer(), nil), conditions: left.conditions, domain: left.domain}
	if p.domain == nil {
		p.domain = right.shifted(left.node.Width()).domain
	}
	p.values = c.fillFrom(p.domain, values)
	return c.where(p, on)
}

func (c *correlation) leftJoin(n *logical.Node, left, right pulled) pulled {
	if _, on := c.pair(n, left, right); right.domain != nil || c.anyParameter(on) || anyRisky(on) {
		left = c.withDomain(left)
	}
	_, on := c.pair(n, left, right)
	right = right.padded()
	left.values, _ = c.pair(n, left, right)
	left.node = joinNodes(left.node, right.node, n.Outer(), on)
	return left
}

func (c *correlation) fullJoin(n *logical.Node, left, right pulled) pulled {
	left = c.withDomain(left).padded()
	right = c.withDomain(right).padded()
	values, on := c.pair(n, left, right)
	both := joinNodes(left.node, right.node, n.Outer(), on)
	columns := both.Columns()
	for i, e := range right.shifted(left.node.Width()).domain {
		columns = append(columns, logical.Relabel(logical.Apply("coalesce", left.domain[i], e), e.Type))
	}
	all := both.Select(columns)
	return pulled{node: all, values: values, domain: all.Columns()[both.Width():]}
}
