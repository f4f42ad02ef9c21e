package plan

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// innerSide returns the position of the side without parameters in an equality between the subquery's row and the outer row. For any
// other condition it returns -1.
func (c *correlation) innerSide(e *planv1.Expr) int {
	if _, _, _, ok := expr.Equality(e); !ok {
		return -1
	}
	sides := logical.Arguments(e)
	for i, inner := range sides {
		if outer := sides[1-i]; !isConstant(inner) && !c.hasParameter(inner) && isConstant(outer) && c.hasParameter(outer) {
			return i
		}
	}
	return -1
}

// keys returns the expressions over p's node whose values the outer row determines.
func (c *correlation) keys(p pulled) []*planv1.Expr {
	all := slices.Clone(p.domain)
	for _, e := range p.conditions {
		if i := c.innerSide(e); i >= 0 {
			all = append(all, logical.Arguments(e)[i])
		}
	}
	return all
}

// rekeyed returns p's conditions or domain for a node that has p's keys from the column `start` on.
func (c *correlation) rekeyed(p pulled, n *logical.Node, start int) pulled {
	keys := n.Columns()[start:]
	result := pulled{node: n}
	if p.domain != nil {
		result.domain = keys[:len(p.domain)]
	}
	for _, e := range p.conditions {
		if i := c.innerSide(e); i >= 0 {
			sides := slices.Clone(logical.Arguments(e))
			sides[i] = keys[0]
			keys = keys[1:]
			e = withArguments(e, sides...)
		}
		result.conditions = append(result.conditions, e)
	}
	return result
}

// isUnique reports whether an outer row matches at most one row.
func (c *correlation) isUnique(p pulled) bool {
	return earlyFacts(p.node).isUnique(setOf(logical.Map(c.keys(p), func(e *planv1.Expr) int { return logical.ColumnIn(p.node, e) })))
}

// isKeyed reports whether p's keys divide its rows among the outer rows, and the given values can be computed for all those rows.
func (c *correlation) isKeyed(p pulled, computed []*planv1.Expr) bool {
	if p.domain != nil {
		return true
	}
	if c.anyParameter(computed) || c.guarded && anyRisky(slices.Concat(p.conditions, computed)) {
		return false
	}
	if !c.anyParameter(p.conditions) {
		return true
	}
	keys := c.keys(p)
	// A join with the domain would also compute keys that may fail for all rows, unless it had another key.
	return !anyRisky(computed) && (!anyRisky(keys) || every(keys, isRisky)) &&
		every(p.conditions, func(e *planv1.Expr) bool { return c.innerSide(e) >= 0 || isConstant(e) && !isRisky(e) })
}

// keyed prepares p for an operator that works on the rows of each key, and needs the values of some columns.
func (c *correlation) keyed(p pulled, columns []int) pulled {
	if !c.isKeyed(p, pick(p.values, columns)) {
		return c.withDomain(p)
	}
	if !c.anyParameter(p.conditions) {
		p.node = p.node.Where(p.conditions...)
		p.conditions = nil
	}
	return p
}

// distinct returns one row for each outer row that matches any. The result has no values.
func (c *correlation) distinct(p pulled) pulled {
	p.values = nil
	if c.isUnique(p) {
		return p
	}
	p = c.keyed(p, nil)
	keys := c.keys(p)
	if len(keys) == 0 {
		keys = append(keys, logical.True())
	}
	return c.rekeyed(p, logical.New(logical.Aggregate{Keys: len(keys), Label: subqueryLabel}, p.node.Select(keys)), 0)
}

// aggregate also groups by p's keys.
func (c *correlation) aggregate(op logical.Aggregate, p pulled) pulled {
	p = c.keyed(p, logical.Range(len(p.values)))
	keys := c.keys(p)
	grouped := op
	grouped.Keys += len(keys)
	grouped.Calls = logical.Map(op.Calls, proto.CloneOf)
	for _, call := range grouped.Calls {
		if call.Column != nil {
			*call.Column += uint32(len(keys))
		}
	}
	p = c.rekeyed(p, logical.New(grouped, p.node.Select(slices.Concat(keys, p.values))), 0)
	p.values = p.node.Columns()[len(keys):]
	p.hasDefault = op.Keys == 0 && p.isCorrelated()
	for i, call := range op.Calls {
		if p.hasDefault && expr.Counts(call) {
			p.values[i] = logical.Apply("coalesce", p.values[i], expr.Constant(value.Int(0), call.Type))
		}
	}
	return p
}

// partitions also partitions a top or a window by p's keys.
func (c *correlation) partitions(op logical.Partitioned, p pulled) pulled {
	p = c.keyed(p, op.Reads())
	keys := c.keys(p)
	width := p.node.Width()
	columns := append(p.node.Columns(), keys...)
	var further []*planv1.SortKey
	for i, key := range keys {
		further = append(further, &planv1.SortKey{Column: uint32(width + i), Type: key.Type})
	}
	op = op.Renumbered(func(i int) int { return logical.Intern(&columns, p.values[i]) }, further...)
	result := c.rekeyed(p, logical.New(op, p.node.Select(columns)), width)
	result.values = slices.Concat(p.values, result.node.Columns()[len(columns):])
	return result
}
