package holdfast

import (
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// JoinFunction makes a value of two that belong together: [InnerJoin] or [LeftJoin].
type JoinFunction[L, R, OUT any] struct {
	join func(left L, right *R) (OUT, error)
	// left: a left value without a right one counts, too.
	left bool
}

// InnerJoin is called for each pair.
func InnerJoin[L, R, OUT any](join func(left L, right R) (OUT, error)) JoinFunction[L, R, OUT] {
	if join == nil {
		return JoinFunction[L, R, OUT]{}
	}
	return JoinFunction[L, R, OUT]{join: func(left L, right *R) (OUT, error) { return join(left, *right) }}
}

// LeftJoin is called for each pair, and with nil for a left value for which no right one can come any more.
func LeftJoin[L, R, OUT any](join func(left L, right *R) (OUT, error)) JoinFunction[L, R, OUT] {
	return JoinFunction[L, R, OUT]{join: join, left: true}
}

func (f *JoinFunction[L, R, OUT]) put(left L, right *R, out Collector[OUT]) error {
	v, err := f.join(left, right)
	if err == nil {
		out.Collect(v)
	}
	return err
}

// emit joins one pair as a unit that fails on its own. What it makes has a time. window is nil unless the join has windows.
func (f *JoinFunction[L, R, OUT]) emit(op *operatorContext, left L, right *R, at int64, window *TimeWindow, out *collector[OUT]) error {
	before := op.task.outputAt
	defer op.time.putOutAt(before)
	op.time.putOutAt(outputTime{at, true})
	_, err := op.unit(func() error {
		out.begin()
		return out.take(f.put(left, right, out))
	}, func() (string, string, letter) {
		l := letter{"left": op.inLetter(leftState, left), "right": op.inLetter(rightState, right)}
		if window != nil {
			l["window"] = *window
		}
		return "pair", "a pair", l
	})
	out.err = nil
	return err
}

var joinNames = map[holdfastv1.OperatorKind]string{
	holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW_JOIN: "WindowJoin", holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN: "IntervalJoin",
	holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN: "TableJoin", holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF: "TableJoinAsOf",
}

// joining adds the operator of a join.
func joining[K Key, L, R, OUT any, F joiner[L, R, OUT]](left *KeyedStream[K, L], right *KeyedStream[K, R], uid string, missing bool, fn F) *DataStream[OUT] {
	d := fn.definition()
	if missing {
		left.base.env.problem(fmt.Errorf("the join %q needs a function", uid))
	}
	out := connected(left, right, uid, joinNames[d.GetKind()], fn, func(fn F, c *collector[OUT]) coHandler[L, R] {
		return coHandler[L, R]{
			first:  func(v L) error { c.begin(); return c.end(fn.takeLeft(v, c)) },
			second: func(v R) error { c.begin(); return c.end(fn.takeRight(v, c)) },
			timer:  onTimer[K](fn, c),
		}
	})
	n := out.op
	if n.definition = d; d.GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN || d.GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF {
		for i := len(left.base.parts); i < len(n.inputs); i++ {
			n.inputs[i].table = true
			n.inputs[i].from.loadTable()
		}
	}
	return out
}

// joiner is the function behind a join. It has OnTimer.
type joiner[L, R, OUT any] interface {
	takeLeft(v L, out *collector[OUT]) error
	takeRight(v R, out *collector[OUT]) error
	definition() *holdfastv1.OperatorDefinition
}

// WindowJoin joins the values of a key that are in the same window: every left one with every right one. The cluster keeps them
// until the window closes.
func WindowJoin[K Key, L, R, OUT any](left *KeyedStream[K, L], right *KeyedStream[K, R], uid string, windows WindowAssigner, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	return joining(left, right, uid, join.join == nil, newWindowJoin(left, right, uid, windows, join))
}

func newWindowJoin[K Key, L, R, OUT any](left *KeyedStream[K, L], right *KeyedStream[K, R], uid string, windows WindowAssigner, join JoinFunction[L, R, OUT]) *windowJoin[K, L, R, OUT] {
	plan := windowPlan[sided[L, R]]{windows: windows}
	if err := plan.check(); err != nil {
		left.base.env.problem(fmt.Errorf("the windows of operator %q: %w", uid, err))
	}
	fn := &windowing[K, sided[L, R], bothSides[L, R], OUT]{plan: plan}
	fn.selector = func(v sided[L, R]) K {
		if v.isRight {
			return right.selector(v.right)
		}
		return left.selector(v.left)
	}
	return &windowJoin[K, L, R, OUT]{windows: fn, join: join}
}

// Interval is by how much the time of a right value may differ from that of the left one, both bounds included: with an Upper of 15
// minutes a payment belongs to its order if it comes up to 15 minutes later.
type Interval struct{ Lower, Upper time.Duration }

func (i Interval) check() error {
	switch {
	case i.Lower%time.Millisecond != 0 || i.Upper%time.Millisecond != 0:
		return fmt.Errorf("the bounds of an interval are whole milliseconds, and not %s and %s", i.Lower, i.Upper)
	case i.Lower > i.Upper:
		return fmt.Errorf("the lower bound of an interval is above the upper one: %s > %s", i.Lower, i.Upper)
	}
	return nil
}

// IntervalJoin joins the values of a key whose times are near to each other, as soon as both are there. Each is kept for as long as
// another one may come that belongs to it.
func IntervalJoin[K Key, L, R, OUT any](left *KeyedStream[K, L], right *KeyedStream[K, R], uid string, interval Interval, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	if err := interval.check(); err != nil {
		left.base.env.problem(fmt.Errorf("the join %q: %w", uid, err))
	}
	return joining(left, right, uid, join.join == nil, &intervalJoin[K, L, R, OUT]{
		join: join, lower: interval.Lower.Milliseconds(), upper: interval.Upper.Milliseconds(),
	})
}

// TableRow is a row of a table, which is a stream: the newest one of a key counts. Without a Value it deletes the key.
type TableRow[K Key, R any] struct {
	Key   K
	Value *R
}

// TableJoin joins each value with the newest row of its key, which is kept. Whenever the job starts or restarts, values wait until the table
// has been read to the end that it has then. A Kafka source of the table starts at the earliest offsets unless it says otherwise.
func TableJoin[K Key, L, R, OUT any](left *KeyedStream[K, L], table *DataStream[TableRow[K, R]], uid string, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	return joining(left, rows(table), uid, join.join == nil, &tableJoin[K, L, R, OUT]{join: join})
}

// TableJoinAsOf joins each value with the row that its key had at the time of the value, once the watermark says that no older row can
// come. Rows are kept as long as a value may need them, and the newest one of each key.
func TableJoinAsOf[K Key, L, R, OUT any](left *KeyedStream[K, L], table *DataStream[TableRow[K, R]], uid string, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	return joining(left, rows(table), uid, join.join == nil, &tableJoinAsOf[K, L, R, OUT]{join: join})
}

// rows are a table by its keys.
func rows[K Key, R any](table *DataStream[TableRow[K, R]]) *KeyedStream[K, TableRow[K, R]] {
	return KeyBy(table, func(r TableRow[K, R]) K { return r.Key })
}

// loadTable marks the sources of a table. They tell no time before they are read to their ends.
func (n *node) loadTable() {
	for _, src := range sourcesOf(n, map[*node]bool{}) {
		src.table = true
		if s, ok := src.source.(interface{ AsTable() source.Source }); ok {
			src.source = s.AsTable()
		}
	}
}
