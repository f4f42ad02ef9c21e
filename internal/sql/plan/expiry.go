package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// timing is what the planner has proved about the times of a node.
type timing struct {
	times moments
	// expiry is nil unless event time ends the node's state.
	expiry                           *planv1.Expiry
	deduplicates, streams, firstCopy bool
	// timeToLive is nil unless the clock ends the node's state.
	timeToLive *planv1.TimeToLive
}

// deriveTime follows event time through a node. If `final` is set, the reader of the node's rows can only append.
func (f *facts) deriveTime(n *logical.Node, inputs []stream, final bool) {
	f.times = unknownMoments(n.Types)
	switch op := n.Op.(type) {
	case logical.Scan:
		if t := op.Table.EventTime; t != nil && slices.Contains(op.Picks, t.Column) {
			m := &f.times[slices.Index(op.Picks, t.Column)]
			m.floor = m.path
		}
		f.followClock(op)
	case logical.Filter:
		f.times = inputs[0].times.given(n.Exprs)
	case logical.Expand:
		copy(f.times, inputs[0].times)
	case logical.Repeat:
		f.times = inputs[0].times
	case logical.Delegate:
		if op.Top == nil {
			copy(f.times, inputs[0].times)
		}
	case logical.Project:
		f.times = logical.Map(n.Exprs, inputs[0].times.of)
	case logical.Union:
		f.times = inputs[0].times
		for _, in := range inputs[1:] {
			f.times = f.times.union(in.times, n.Types)
		}
	case logical.Hop:
		f.ofHop(n, op, inputs[0].facts)
	case logical.Sessions:
		f.ofSessions(n, op, inputs[0].facts, final)
	case logical.Clock:
		f.ofClock(n, inputs[0].facts)
	case logical.Aggregate:
		f.timeAggregate(n, op, inputs[0].times, final)
	case logical.Top:
		f.timeTop(n, op, inputs[0].facts, final)
	case logical.Window:
		f.timeWindow(n, op, inputs[0].facts, final)
	case logical.Values, logical.Lateral, logical.Shared, logical.Named, logical.ClockRow:
	case logical.AsOf:
		f.timeAsOf(n, op, inputs[0].facts, inputs[1].facts, final)
	case logical.Join:
		f.timeJoin(n, inputs[0].facts, inputs[1].facts, final)
	}
	f.appends = f.appends || f.expiry.GetFinal()
}

// expireBy lets the finest of some columns end the state. It returns the moments of the input rows that are still in state, or nil.
func (f *facts) expireBy(in *logical.Node, times moments, columns []int, final bool) moments {
	columns, _ = partition(columns, func(i int) bool { return times[i].floor != nil })
	if len(columns) == 0 {
		return nil
	}
	at := slices.MinFunc(logical.Map(columns, in.Column), times.compareGrains)
	floor := times.of(at).floor
	f.expiry = &planv1.Expiry{Horizons: []*planv1.Horizon{{Floor: floor, Time: at}}, Final: final && !f.appends}
	return times.withoutFloors().assume(at, floor)
}

func (f *facts) timeAggregate(n *logical.Node, op logical.Aggregate, in moments, final bool) {
	open := f.expireBy(n.Inputs[0], in, logical.Range(op.Keys), final)
	if open == nil {
		return
	}
	copy(f.times, open[:op.Keys])
	for i, c := range op.Calls {
		if _, isExtreme := expr.Extreme(c); isExtreme {
			f.times[op.Keys+i].floor = open[c.GetColumn()].floor
		}
	}
}

func (f *facts) timeTop(n *logical.Node, top logical.Top, in *facts, final bool) {
	keys := top.Keys()
	if open := f.expireBy(n.Inputs[0], in.times, keys, final); open != nil {
		copy(f.times, open)
		return
	}
	_, order := partition(top.Order, func(k *planv1.SortKey) bool { return slices.Contains(keys, int(k.Column)) })
	if len(order) == 0 || order[0].Descending || order[0].NullsFirst && !in.isNotNull(int(order[0].Column)) {
		return
	}
	// In the order of time, a row changes only the ranks of later rows.
	copy(f.times, f.expireBy(n.Inputs[0], in.times, logical.SortColumns(order[:1]), final))
	f.deduplicates = f.expiry.GetFinal() && in.appends && top.Ranking == planv1.Ranking_RANKING_ROW_NUMBER && top.GetLimit() == 1 && top.Offset == 0
	if !f.deduplicates {
		f.expiry = nil
	}
}

func (f *facts) timeJoin(n *logical.Node, left, right *facts, final bool) {
	if isLookup(n) {
		copy(f.times, left.times)
		return
	}
	if !left.times.timed() || !right.times.timed() {
		return
	}
	sides := [2]moments{left.times, right.times.union(right.times, n.Inputs[1].Types)} // the sides may be the same stream
	horizons := [2]*planv1.Horizon{joinHorizon(n, sides, 0), joinHorizon(n, sides, 1)}
	if horizons[0] == nil && horizons[1] == nil {
		return
	}
	f.expiry = &planv1.Expiry{Final: final && !f.appends && left.appends && right.appends}
	for side, h := range horizons {
		if h != nil {
			f.expiry.Horizons = append(f.expiry.Horizons, h)
		} else if n.Outer()[side] {
			f.expiry.Final = false
		}
	}
	// A pair has a new row of one side, and a row of any age of the other side.
	f.times = slices.Concat(sides[0], sides[1].withoutFloors()).given(n.Exprs)
	f.times.lowerTo(slices.Concat(sides[0].withoutFloors(), sides[1]).given(n.Exprs))
	for side, own := range [2]moments{f.times[:len(sides[0])], f.times[len(sides[0]):]} {
		if n.Outer()[side] {
			own.lowerTo(sides[side])
		}
		if n.Outer()[side] && f.expiry.Final {
			own.lowerTo(sides[side].withoutFloors().assume(horizons[side].Time, horizons[side].Floor))
		}
	}
}

// joinHorizon returns when the rows of one side can get no more partners, or nil.
func joinHorizon(n *logical.Node, sides [2]moments, side int) *planv1.Horizon {
	bounds := []int{0, len(sides[0]), len(sides[0]) + len(sides[1])}
	local := func(e *planv1.Expr, side int) *planv1.Expr {
		if isConstant(e) || !usesOnly(e, bounds[side], bounds[side+1]) {
			return nil
		}
		return logical.Shift([]*planv1.Expr{e}, -bounds[side])[0]
	}
	both := slices.Concat(sides[0], sides[1])
	for _, c := range both.orders(n.Exprs) {
		h := &planv1.Horizon{
			Floor: both.of(c.Left).floor, Side: uint32(side), Time: local(c.Right, side), PartnerTime: local(c.Left, 1-side),
			Strict: c.Operator == "<", NullsMatch: c.Operator == "is not distinct from",
		}
		if h.Floor != nil && h.Time != nil && h.PartnerTime != nil {
			return h
		}
	}
	return nil
}

// boundsTime reports whether a condition only compares the times of two columns. It can fail only at the end of the range of timestamps.
func boundsTime(e *planv1.Expr) bool {
	c, ok := logical.AsComparison(e)
	return ok && isColumn(expr.Root(c.Left)) && isColumn(expr.Root(c.Right))
}

// onlyAppends reports whether the target of a query cannot take a row back.
func onlyAppends(o *logical.Output) bool {
	e := o.Table.Endpoint
	return !o.Owned && len(o.Table.Key) == 0 && e.Connector != logical.Program && e.Encoding != planv1.Encoding_ENCODING_CHANGES
}

// emitInput emits an input of a node. A lookup needs final rows on its left, and the current ones on its right.
func (b *builder) emitInput(n *logical.Node, side int) (stream, error) {
	defer func(outer reader) { b.reader = outer }(b.reader)
	b.isStateful = b.isStateful || !isStep(n)
	if isLookup(n) {
		b.final = side == 0
		b.byArrival = b.final
		b.isLookup = b.isLookup || side == 1
	}
	return b.emit(n.Inputs[side])
}

// addEventTimes gives event time to the sources on which some state depends.
func (b *builder) addEventTimes() {
	needed := map[uint32]bool{}
	for i, op := range slices.Backward(b.plan.Operators) {
		for _, in := range op.Inputs {
			if (needed[uint32(i)] || op.Expiry != nil) && (op.GetLookup() == nil || in.Side == 0) {
				needed[in.Operator] = true
			}
		}
	}
	for _, t := range b.tables {
		if t.FollowsClock && needed[t.operator] {
			b.plan.Operators[t.operator].GetSource().FollowsClock = true
		}
		if t.EventTime == nil || !needed[t.operator] {
			continue
		}
		if at := t.values([]int{t.EventTime.Column}); every(logical.Used(at...), t.columns.has) {
			b.plan.Operators[t.operator].GetSource().EventTime = &planv1.EventTime{
				Time: logical.Renumber(at, t.columns.position)[0], OutOfOrdernessMs: uint64(t.EventTime.OutOfOrderness.Milliseconds()),
			}
		}
	}
}
