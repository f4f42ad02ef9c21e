package holdfast

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// Map applies fn to each value. A pointer to a struct is copied for each
// attempt, so what Open puts into its fields belongs to that attempt.
//
// A function on a stream without a key may be called for some records ahead of
// the operators behind it; it is no place for side effects.
func Map[IN, OUT any](s Stream[IN], uid string, fn MapFunction[IN, OUT]) *DataStream[OUT] {
	out := transform(s, uid, "Map", fn, mapping[IN, OUT])
	out.op.single = true
	return out
}

func mapping[IN, OUT any](fn MapFunction[IN, OUT], out emitter[OUT], here place) func(IN) error {
	return func(v IN) error {
		here.enter()
		r, err := fn.Map(v)
		if err != nil {
			return err
		}
		return out(r)
	}
}

// Filter keeps the values that fn wants. See Map.
func Filter[T any](s Stream[T], uid string, fn FilterFunction[T]) *DataStream[T] {
	kept := transform(s, uid, "Filter", fn, func(fn FilterFunction[T], out emitter[T], here place) func(T) error {
		return func(v T) error {
			here.enter()
			keep, err := fn.Filter(v)
			if err != nil || !keep {
				return err
			}
			return out(v)
		}
	})
	kept.op.single = true
	return kept
}

// FlatMap applies fn to each value. See Map.
func FlatMap[IN, OUT any](s Stream[IN], uid string, fn FlatMapFunction[IN, OUT]) *DataStream[OUT] {
	return transform(s, uid, "FlatMap", fn, flatMapping[IN, OUT])
}

func flatMapping[IN, OUT any](fn FlatMapFunction[IN, OUT], out emitter[OUT], here place) func(IN) error {
	c := &collector[OUT]{emit: out, here: here}
	return func(v IN) error {
		c.begin()
		return c.end(fn.FlatMap(v, c))
	}
}

// Process applies fn to each value and its key. With OnTimer ([TimerFunction]) it has timers. See Map.
func Process[K Key, IN, OUT any](s *KeyedStream[K, IN], uid string, fn KeyedProcessFunction[K, IN, OUT]) *DataStream[OUT] {
	return operate(s, uid, "KeyedProcess", fn, func(fn KeyedProcessFunction[K, IN, OUT], out emitter[OUT], here place) handler[IN] {
		c := &collector[OUT]{emit: out, here: here}
		return handler[IN]{timer: onTimer[K](fn, c), value: func(v IN) error {
			c.begin()
			return c.end(fn.ProcessElement(v, s.selector(v), c))
		}}
	})
}

type emitter[T any] func(T) error

// collector keeps the error of what is behind it, since Collect returns none.
type collector[T any] struct {
	emit emitter[T]
	here place
	err  error
}

// begin comes before each call of the function, since one that panicked has no end.
func (c *collector[T]) begin() {
	if c.err != nil {
		c.err = nil
	}
	c.here.enter()
}

// end is what came of a call of the function, which returned err.
func (c *collector[T]) end(err error) error {
	if err == nil && c.err == nil {
		return nil
	}
	if err == nil {
		err = c.err
	}
	return err
}

// take is end for one of several results of a call. It forgets the error, so that the next result can be emitted.
func (c *collector[T]) take(err error) error {
	err, c.err = c.end(err), nil
	return err
}

// revision implements reviser.
func (c *collector[T]) revision() *Revision { return c.here.task.revision }

// Collect implements Collector.
func (c *collector[T]) Collect(v T) {
	if c.err != nil {
		return
	}
	if c.err = c.emit(v); c.err == nil {
		c.here.enter()
	}
}

// handler is what an operator does: with each value, or, where that is nil, with batches.
type handler[IN any] struct {
	value func(IN) error
	batch func(*KeyedBatch[IN]) error
	// timer is nil for a function without timers.
	timer func(firing) error
}

// transform adds an operator. bind makes what handles one value.
func transform[IN, OUT, F any](s Stream[IN], uid, kind string, fn F, bind func(F, emitter[OUT], place) func(IN) error) *DataStream[OUT] {
	return operate(s, uid, kind, fn, func(fn F, out emitter[OUT], here place) handler[IN] { return handler[IN]{value: bind(fn, out, here)} })
}

func operate[IN, OUT, F any](s Stream[IN], uid, kind string, fn F, bind func(F, emitter[OUT], place) handler[IN]) *DataStream[OUT] {
	in, by := s.stream(), s.keying()
	n := in.env.add(&node{uid: uid, name: kind + ": " + uid})
	out := streamOf[OUT](in.env, n)
	if isNilValue(fn) {
		in.env.problem(fmt.Errorf("operator %q needs a function", uid))
		return out
	}
	n.plan = func(op *operatorContext) error {
		op.fires = bind(fn, nil, place{}).timer != nil
		return plan(op, fn)
	}
	attach(s, n, func(b *builder, direct bool) (func(IN) error, error) {
		return build(b, direct, out.parts[0].out, by, instance(fn), bind)
	})
	return out
}

// plan learns the states of a function by opening a copy of it.
func plan[F any](op *operatorContext, fn F) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	f := instance(fn)
	if err := op.open(f); err != nil {
		return err
	}
	return closeFunction(f)
}

// build makes the operator of one attempt, and everything behind it.
func build[IN, OUT, F any](b *builder, direct bool, out *output[OUT], by *keying[IN], fn F, bind func(F, emitter[OUT], place) handler[IN]) (func(IN) error, error) {
	op, here := b.context(out.node, by != nil), b.place(out.node.uid)
	if err := b.open(op, fn); err != nil {
		return nil, err
	}
	// A stage has what is behind it in the second step.
	own := by == nil && !direct && op.stateful(fn)
	later := direct || own || by != nil
	emit, err := out.connect(b, later)
	if err == nil {
		err = b.connectSides(op, out.node, later, here)
	}
	h := bind(fn, emit, here)
	h.value, h.batch, h.timer = withSides(op, h.value), withSides(op, h.batch), withSides(op, h.timer)
	if err == nil {
		err = b.keepTime(op, out.node, h.timer)
	}
	if by == nil {
		return unkeyed(b, !own, h.value), err
	}
	return keyed(b, direct, op, by, h), err
}

// keyed makes what takes the values of a function on a keyed stream.
func keyed[IN any](b *builder, direct bool, op *operatorContext, by *keying[IN], h handler[IN]) func(IN) error {
	if b.hosted != nil {
		return queuedKeyed(b, op, by, h.value)
	}
	stage := &keyedStage[IN]{op: op, task: b.task, encode: by.encode, entries: []workingcopy.Entry{}, placement: newPlacement(b.rt, op.tables), handler: h}
	if direct {
		return stage.direct
	}
	b.task.stages = append(b.task.stages, stage)
	if stage.batch != nil {
		b.task.whole = true
		b.rt.TakesRuns()
	}
	return stage.collect
}
