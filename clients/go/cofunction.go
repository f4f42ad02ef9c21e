package holdfast

import (
	"fmt"
)

// CoFlatMapFunction takes the values of two streams, each by a method of its own. Both have the same state.
type CoFlatMapFunction[IN1, IN2, OUT any] interface {
	FlatMap1(value IN1, out Collector[OUT]) error
	FlatMap2(value IN2, out Collector[OUT]) error
}

// KeyedCoProcessFunction is a CoFlatMapFunction that is told the key.
type KeyedCoProcessFunction[K Key, IN1, IN2, OUT any] interface {
	ProcessElement1(value IN1, key K, out Collector[OUT]) error
	ProcessElement2(value IN2, key K, out Collector[OUT]) error
}

// KeyedBroadcastProcessFunction takes the values of a keyed stream, and those of one that every subtask gets as a whole. These have no
// key: they change a broadcast state, which is there for all keys.
type KeyedBroadcastProcessFunction[K Key, IN, BROADCAST, OUT any] interface {
	ProcessElement(value IN, key K, out Collector[OUT]) error
	ProcessBroadcastElement(value BROADCAST, out Collector[OUT]) error
}

// CoFlatMap connects two streams in one function. If both are keyed, values with the same key meet in its keyed state. If one is
// keyed and the other is not, that other has no keyed state: with Broadcast it changes a broadcast state, which the first reads. See Map.
func CoFlatMap[IN1, IN2, OUT any](first Stream[IN1], second Stream[IN2], uid string, fn CoFlatMapFunction[IN1, IN2, OUT]) *DataStream[OUT] {
	return connected(first, second, uid, "CoFlatMap", fn, func(fn CoFlatMapFunction[IN1, IN2, OUT], c *collector[OUT]) coHandler[IN1, IN2] {
		return coHandler[IN1, IN2]{
			first:  func(v IN1) error { c.begin(); return c.end(fn.FlatMap1(v, c)) },
			second: func(v IN2) error { c.begin(); return c.end(fn.FlatMap2(v, c)) },
		}
	})
}

// CoProcess connects two keyed streams in one function. With OnTimer ([TimerFunction]) it has timers. See CoFlatMap.
func CoProcess[K Key, IN1, IN2, OUT any](first *KeyedStream[K, IN1], second *KeyedStream[K, IN2], uid string, fn KeyedCoProcessFunction[K, IN1, IN2, OUT]) *DataStream[OUT] {
	return connected(first, second, uid, "KeyedCoProcess", fn, func(fn KeyedCoProcessFunction[K, IN1, IN2, OUT], c *collector[OUT]) coHandler[IN1, IN2] {
		return coHandler[IN1, IN2]{
			first:  func(v IN1) error { c.begin(); return c.end(fn.ProcessElement1(v, first.selector(v), c)) },
			second: func(v IN2) error { c.begin(); return c.end(fn.ProcessElement2(v, second.selector(v), c)) },
			timer:  onTimer[K](fn, c),
		}
	})
}

// BroadcastProcess connects a keyed stream with one that every subtask gets as a whole. With OnTimer ([TimerFunction]) it has timers.
// See CoFlatMap.
func BroadcastProcess[K Key, IN, BROADCAST, OUT any](keyed *KeyedStream[K, IN], broadcast *DataStream[BROADCAST], uid string, fn KeyedBroadcastProcessFunction[K, IN, BROADCAST, OUT]) *DataStream[OUT] {
	return connected(keyed, Broadcast(broadcast), uid, "KeyedBroadcastProcess", fn, func(fn KeyedBroadcastProcessFunction[K, IN, BROADCAST, OUT], c *collector[OUT]) coHandler[IN, BROADCAST] {
		return coHandler[IN, BROADCAST]{
			first:  func(v IN) error { c.begin(); return c.end(fn.ProcessElement(v, keyed.selector(v), c)) },
			second: func(v BROADCAST) error { c.begin(); return c.end(fn.ProcessBroadcastElement(v, c)) },
			timer:  onTimer[K](fn, c),
		}
	})
}

// coHandler is what an operator with two arguments does with the values of each, and with its timers if it has any.
type coHandler[IN1, IN2 any] struct {
	first  func(IN1) error
	second func(IN2) error
	timer  func(firing) error
}

// connected adds an operator with two arguments. bind makes what handles a value of each.
func connected[IN1, IN2, OUT, F any](first Stream[IN1], second Stream[IN2], uid, kind string, fn F, bind func(F, *collector[OUT]) coHandler[IN1, IN2]) *DataStream[OUT] {
	env, by1, by2 := first.stream().env, first.keying(), second.keying()
	n := env.add(&node{uid: uid, name: kind + ": " + uid})
	out := streamOf[OUT](env, n)
	if isNilValue(fn) {
		env.problem(fmt.Errorf("operator %q needs a function", uid))
		return out
	}
	if by1 != nil && by2 != nil && by1.keyType != by2.keyType {
		env.problem(fmt.Errorf("operator %q connects a stream with keys of type %s and one with keys of type %s, and equal keys would not meet", uid, by1.keyType, by2.keyType))
	}
	n.plan = func(op *operatorContext) error {
		op.fires = bind(fn, nil).timer != nil
		return plan(op, fn)
	}
	type opened struct {
		op *operatorContext
		coHandler[IN1, IN2]
	}
	key := new(opened)
	// open makes it once for an attempt, for both arguments. It is a stage, so what is behind it is direct.
	open := func(b *builder) (*opened, error) {
		if o, _ := b.shared[key].(*opened); o != nil {
			return o, nil
		}
		op, here, fn := b.context(n, n.keyed()), b.place(uid), instance(fn)
		if err := b.open(op, fn); err != nil {
			return nil, err
		}
		emit, err := out.parts[0].out.connect(b, true)
		if err == nil {
			err = b.connectSides(op, n, true, here)
		}
		if err != nil {
			return nil, err
		}
		o := &opened{op, bind(fn, &collector[OUT]{emit: emit, here: here})}
		o.first, o.second, o.timer = withSides(op, o.first), withSides(op, o.second), withSides(op, o.timer)
		if err := b.keepTime(op, n, o.timer); err != nil {
			return nil, err
		}
		b.shared[key] = o
		return o, nil
	}
	attach(first, n, func(b *builder, direct bool) (func(IN1) error, error) {
		o, err := open(b)
		if err != nil {
			return nil, err
		}
		return argument(b, direct, o.op, by1, o.first), nil
	})
	attach(second, n, func(b *builder, direct bool) (func(IN2) error, error) {
		o, err := open(b)
		if err != nil {
			return nil, err
		}
		return argument(b, direct, o.op, by2, o.second), nil
	})
	return out
}

// argument takes the values of one of the streams of an operator.
func argument[T any](b *builder, direct bool, op *operatorContext, by *keying[T], call func(T) error) func(T) error {
	if by == nil {
		return unkeyed(b, direct, call)
	}
	return keyed(b, direct, op, by, handler[T]{value: call})
}
