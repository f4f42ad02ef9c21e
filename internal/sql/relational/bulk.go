package relational

import (
	"slices"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// KeyGroups says that a subtask owns the key groups from First up to, but not including, End.
type KeyGroups struct{ First, End, Total uint32 }

// BulkOperators reports for each operator whether [Options.Bulk] gives it a part in [Chain.Snapshot].
func BulkOperators(p *planv1.Plan) []bool {
	all := queuingOperators(p)
	for i, o := range p.GetOperators() {
		all[i] = all[i] || o.GetGate() != nil
	}
	return all
}

// queuingOperators reports for each operator whether it may queue its input (rule Q44). Its rows must come from a database, whose holds
// cover the delay, and no event time may depend on them.
func queuingOperators(p *planv1.Plan) []bool {
	operators := p.GetOperators()
	timed := rolesOf(p).waits
	fromStream := make([]bool, len(operators))
	queues := make([]bool, len(operators))
	for i, o := range operators {
		fromStream[i] = slices.ContainsFunc(o.GetInputs(), func(in *planv1.Input) bool { return fromStream[in.GetOperator()] })
		if s := o.GetSource(); s.GetConnector() != nil && s.GetEncoding() != planv1.Encoding_ENCODING_TUPLES {
			fromStream[i] = true
		}
		keyed := o.GetJoin() != nil || o.GetAggregate() != nil || o.GetTop() != nil || o.GetWindow() != nil
		queues[i] = keyed && o.GetPacked() && !Single(o) && !o.GetAppends() && !fromStream[i] && !timed[i]
	}
	return queues
}

// snapshotBulk adds the parts of [BulkOperators]. That of a gate only keeps an earlier release from restoring state that it would misread.
func (c *Chain) snapshotBulk(all map[int][]byte) {
	for _, n := range c.nodes {
		switch {
		case n.queue != nil:
			all[n.index] = n.queue.snapshot()
		case c.options.Bulk && n.spec.GetGate() != nil:
			all[n.index] = []byte{1}
		}
	}
}
