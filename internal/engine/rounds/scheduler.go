package rounds

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// newTask builds the chain that starts at an operator.
func (g *Graph) newTask(b *chain.Builder, head *chain.Node) (_ slot.Task, err error) {
	t := &task{Task: b.Task, number: g.NewChain(), span: queueRows, windows: map[*chain.Node]*chain.Timing{}, batched: map[*chain.Operator]batchedContents{}}
	b.Task.Scheduler = t
	b.Runtime.TakesLongRuns()
	if len(b.Runtime.Inputs()) == 0 {
		t.take, err = g.takes[head](b)
	} else {
		var takes []func([]byte) error
		takes, err = head.Receivers(b)
		t.take = func(i int) error { return takes[t.Run.Input(i)](t.Run.Value(i)) }
	}
	slices.SortStableFunc(t.queues, func(x, y *queue) int { return cmp.Compare(x.order, y.order) })
	return t, err
}

// taskOf returns the task in which an operator runs.
func taskOf(op *chain.Operator) *task { return op.Task.Scheduler.(*task) }

// UnkeyedInput implements chain.Scheduler.
func (t *task) UnkeyedInput(call any) any { return t.bounded(call.(func(Row) error)) }

// `bounded` wraps `take` to count the bytes that a sink or an edge receives in a round. The wrapper fails when the count exceeds
// the limit.
func (t *task) bounded(take func(Row) error) func(Row) error {
	return func(r Row) error {
		t.bytes += rowBytes(&r) + rowOverhead
		if t.bytes > roundBytes {
			return errRoundTooLarge
		}
		return take(r)
	}
}

// KeyedInput implements chain.Scheduler. It puts a queue before the operator.
func (t *task) KeyedInput(b *chain.Builder, op *chain.Operator, call any) any {
	take, keys, here, contents := call.(func(Row) error), newKeyList(op), b.Place(op.UID), t.batched[op]
	if contents != nil {
		contents.at(here)
	}
	return newQueue(op, func(q *queue) error {
		defer func() { op.Current = nil }()
		if contents != nil {
			defer contents.forget()
		}
		here.Enter()
		keys.reset()
		for i := range q.values {
			q.enter(i)
			keys.keys = append(keys.keys, q.values[i].Key...)
			if err := keys.add(); err != nil {
				return t.blame(err)
			}
		}
		if err := keys.lookUp(false); err != nil {
			return err
		}
		for i, v := range q.values {
			q.enter(i)
			keys.warm(i)
			keys.use(i)
			if err := take(v); err != nil {
				return t.blame(err)
			}
		}
		if contents != nil {
			return contents.Flush()
		}
		return nil
	}).add
}

// AddTimers implements chain.Scheduler.
func (t *task) AddTimers(of *chain.Timing) {
	of.FireSome = func(timers []workingcopy.Timer, domain slot.Domain) error { return t.fireBuiltIn(of, timers, domain) }
	of.Independent = of.Op.Node.Definition().GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF
	if of.Held != nil {
		of.Held = heldInRounds{of.Held, t, of.Op}
	}
	t.hasUnits = true
	if of.Op.Node.Definition().GetWindows() != nil {
		t.windows[of.Op.Node] = of
	}
}

// fireBuiltIn fires due timers of a window or a join.
func (t *task) fireBuiltIn(of *chain.Timing, timers []workingcopy.Timer, domain slot.Domain) error {
	return t.fire(of.Op, timers, domain, func(from, to int) (int, error) {
		defer func() { of.Op.Current = nil }()
		if contents := t.batched[of.Op]; contents != nil {
			defer contents.forget()
		}
		entries, err := of.LookUpAll(timers[from:to])
		if err != nil {
			return from, t.breaks(err)
		}
		if err := t.fetch(entries, false); err != nil {
			return from, err
		}
		for i := from; i < to; i++ {
			if of.Op.Held != nil && domain == slot.EventTime {
				if err := t.releaseBefore(of.Op, timers[i].Time()); err != nil {
					return i, err
				}
			}
			t.Resume(i, chain.Envelope{})
			t.Firing = &timers[i]
			if err := of.RunFetched(timers[i], domain); err != nil {
				return i, t.blame(err)
			}
		}
		return to, nil
	})
}

// IsolatesUnits implements chain.Scheduler.
func (t *task) IsolatesUnits() bool { return t.isolated }

// PrepareUnit implements chain.Scheduler. Rows that are already queued downstream belong to the enclosing unit, so those rows are
// processed first.
func (t *task) PrepareUnit(op *chain.Operator, record int, code func() error) (chain.Try, error) {
	return func() (*slot.RecordError, error) { return t.tryUnit(op.Node.Order, record, code) }, t.drainAfter(op.Node.Order)
}
