package jobview

import (
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// IsDeadLetterSink reports whether o is an operator that a client added to receive dead letters. Clients name such an operator
// after the operator that it reads from.
func IsDeadLetterSink(o *holdfastv1.Operator) bool {
	name, found := strings.CutSuffix(o.GetUid(), "-dead-letters")
	return found && o.Sink != nil && len(o.Inputs) == 1 && (strings.HasPrefix(name, o.Inputs[0].OperatorUid) || strings.HasSuffix(name, "-own"))
}

// IsHelper reports whether o is an operator that a client added automatically: a sink for dead letters, or the deserializer of a
// source that runs on the nodes.
func (g Graph) IsHelper(o *holdfastv1.Operator) bool {
	source, found := strings.CutSuffix(o.GetUid(), "-records")
	if found && len(o.Inputs) == 1 && o.Inputs[0].OperatorUid == source && len(o.States) == 0 && o.Sink == nil {
		return g.Operator(source).GetSource() != nil && g.ChainOf(source) != g.ChainOf(o.Uid)
	}
	return IsDeadLetterSink(o)
}

// Operator returns the operator with the given uid, or nil.
func (g Graph) Operator(uid string) *holdfastv1.Operator {
	for _, c := range g {
		for _, o := range c.Operators {
			if o.GetUid() == uid {
				return o
			}
		}
	}
	return nil
}

// `fold` sets each chain's Shown list to the chain's operators, leaving out the helpers.
func (g Graph) fold() {
	for _, c := range g {
		c.Shown = slices.DeleteFunc(slices.Clone(c.Operators), g.IsHelper)
		if len(c.Shown) == 0 {
			c.Shown = c.Operators[:1]
		}
	}
}
