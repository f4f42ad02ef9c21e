package relational

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// combiner aggregates rows before they cross an edge.
type combiner struct {
	edge   *edge
	groups *groups
}

// combines reports whether the senders of an operator may aggregate its rows.
func combines(o *planv1.Operator) bool {
	keeps := func(c *planv1.AggregateCall) bool { return keepsArguments(o, c) }
	return o.GetAggregate() != nil && !slices.ContainsFunc(o.GetAggregate().GetCalls(), keeps)
}

func newCombiner(e *edge, to *planv1.Operator) (*combiner, error) {
	gs, err := newGroups(e.from.chain, to.GetAggregate())
	return &combiner{e, gs}, err
}

func (c *combiner) add(key []byte, row value.Row, weight int64) error {
	if err := c.groups.check(row); err != nil {
		return c.edge.fail(err, weight)
	}
	if g := c.groups.byKey[string(key)]; g != nil {
		c.groups.add(g, row, weight)
		return nil
	}
	c.groups.add(c.groups.create(key, row), row, weight)
	if !c.edge.from.chain.exceeds(c.groups.size) {
		return nil
	}
	return c.flush()
}

func (c *combiner) flush() error {
	for _, g := range c.groups.take() {
		if err := c.edge.sendCombined(g.key, g); err != nil {
			return err
		}
	}
	return nil
}
