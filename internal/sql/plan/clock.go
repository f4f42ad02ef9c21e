package plan

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// fixedNow returns the constant that now() is in a job that ends, and otherwise nil. A view of the clock alone must not end.
func fixedNow(outputs []*logical.Output) *planv1.Expr {
	isFixed := func(o *logical.Output) bool {
		return ends(o.Query) && (!o.Owned || !o.Query.Any(hasNow) || o.Query.Any(logical.Is[logical.Scan]))
	}
	if !every(outputs, isFixed) {
		return nil
	}
	return expr.Constant(value.Int(time.Now().UnixMicro()+value.UnixEpoch), expr.Now().Type)
}

func ends(n *logical.Node) bool {
	return !n.Reads(func(t *logical.Table) bool { return !t.Endpoint.Bounded })
}

// withClock moves the conditions on now() from a filter or an inner join into a node after it. In a filter, they still guard the later
// conditions that may fail.
func (p clockPlacer) withClock(n *logical.Node) *logical.Node {
	var before, timed, after []*planv1.Expr
	for _, e := range n.Exprs {
		switch {
		case expr.HasNow(e):
			timed = append(timed, e)
		case len(timed) > 0 && expr.MayFail(e) && logical.Is[logical.Filter](n):
			after = append(after, e)
		default:
			before = append(before, e)
		}
	}
	n.Exprs = before
	return logical.Node{Op: logical.Clock{}, Exprs: timed}.With(p.ticking(n)).Where(after...)
}

// stopsClock reports whether conditions on now() stay above a node. Below it they would make rows change that it needs to append or to
// expire, or they would get an input that ends.
func stopsClock(n *logical.Node) bool {
	if logical.Is[logical.Filter](n) || logical.Is[logical.Project](n) || logical.Is[logical.Named](n) {
		return false
	}
	return isLookup(n) || n.HasEventTime() && !logical.Is[logical.Join](n) || n.Any(func(below *logical.Node) bool { return len(below.Inputs) == 0 && ends(below) })
}

func (f *facts) ofClock(n *logical.Node, in *facts) {
	copy(f.columns, in.columns)
	f.keys = in.keys
	f.appends = false
	f.assume(n.Exprs)
}

func clockOf(n *logical.Node) *planv1.Clock {
	clock := &planv1.Clock{}
	condition := logical.Rewrite(allTrue(n.Exprs), func(e *planv1.Expr) *planv1.Expr {
		c, ok := logical.AsClockComparison(e)
		if !ok {
			return nil
		}
		threshold := overNow(c.Right)
		clock.Comparisons = append(clock.Comparisons, &planv1.ClockComparison{Time: c.Left, Threshold: threshold})
		return logical.Apply(c.Operator, c.Left, expr.Column(n.Width()+len(clock.Comparisons)-1, threshold.Type))
	})
	count := len(clock.Comparisons)
	clock.Condition = logical.Renumber([]*planv1.Expr{condition}, func(i int) int { return (i + count) % (n.Width() + count) })[0]
	return clock
}
