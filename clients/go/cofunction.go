package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/chain"

// CoFlatMapFunction processes two streams, with one method for each. Both methods share the same state.
type CoFlatMapFunction[IN1, IN2, OUT any] interface {
	FlatMap1(value IN1, out Collector[OUT]) error
	FlatMap2(value IN2, out Collector[OUT]) error
}

// KeyedCoProcessFunction is like [CoFlatMapFunction], but its methods also receive the key.
type KeyedCoProcessFunction[K Key, IN1, IN2, OUT any] interface {
	ProcessElement1(value IN1, key K, out Collector[OUT]) error
	ProcessElement2(value IN2, key K, out Collector[OUT]) error
}

// KeyedBroadcastProcessFunction processes a keyed stream together with a broadcast stream, which every subtask receives in full.
// Broadcast values have no key. These values typically update a [BroadcastState], which the function reads for values of any key.
type KeyedBroadcastProcessFunction[K Key, IN, BROADCAST, OUT any] interface {
	ProcessElement(value IN, key K, out Collector[OUT]) error
	ProcessBroadcastElement(value BROADCAST, out Collector[OUT]) error
}

// CoFlatMap applies one function to two streams. If both streams are keyed, values with equal keys share the function's keyed
// state. Values of a stream without keys cannot use keyed state, but after [Broadcast] they can update a [BroadcastState]. See
// [Map] for how functions are run.
func CoFlatMap[IN1, IN2, OUT any](first Stream[IN1], second Stream[IN2], uid string, fn CoFlatMapFunction[IN1, IN2, OUT]) *DataStream[OUT] {
	in1, in2 := first.input(), second.input()
	if in1.Keying() != nil || in2.Keying() != nil {
		in1, in2 = heldInput(in1, uid), heldInput(in2, uid)
	}
	return &DataStream[OUT]{chain.Connect(in1, in2, uid, "CoFlatMap", fn, func(fn CoFlatMapFunction[IN1, IN2, OUT], c *chain.Collector[OUT]) chain.CoHandler[IN1, IN2] {
		return chain.CoHandler[IN1, IN2]{
			First:  func(v IN1) error { c.Begin(); return c.End(fn.FlatMap1(v, c)) },
			Second: func(v IN2) error { c.Begin(); return c.End(fn.FlatMap2(v, c)) },
		}
	})}
}

// CoProcess is like [CoFlatMap] for two keyed streams, but passes the key to fn. The function can set timers if it implements
// [TimerFunction].
func CoProcess[K Key, IN1, IN2, OUT any](first *KeyedStream[K, IN1], second *KeyedStream[K, IN2], uid string, fn KeyedCoProcessFunction[K, IN1, IN2, OUT]) *DataStream[OUT] {
	return &DataStream[OUT]{chain.Connect(heldInput(first.input(), uid), heldInput(second.input(), uid), uid, "KeyedCoProcess", fn, func(fn KeyedCoProcessFunction[K, IN1, IN2, OUT], c *chain.Collector[OUT]) chain.CoHandler[IN1, IN2] {
		return chain.CoHandler[IN1, IN2]{
			First:  func(v IN1) error { c.Begin(); return c.End(fn.ProcessElement1(v, first.keyed.Selector(v), c)) },
			Second: func(v IN2) error { c.Begin(); return c.End(fn.ProcessElement2(v, second.keyed.Selector(v), c)) },
			Timer:  timerHandler[K](fn, c),
		}
	})}
}

// BroadcastProcess applies one function to a keyed stream and to a second stream, which is broadcast to every subtask. The function
// can set timers if it implements [TimerFunction]. See [Map] for how functions are run.
func BroadcastProcess[K Key, IN, BROADCAST, OUT any](keyed *KeyedStream[K, IN], broadcast *DataStream[BROADCAST], uid string, fn KeyedBroadcastProcessFunction[K, IN, BROADCAST, OUT]) *DataStream[OUT] {
	in1, in2 := heldInput(keyed.input(), uid), heldInput(Broadcast(broadcast).input(), uid)
	return &DataStream[OUT]{chain.Connect(in1, in2, uid, "KeyedBroadcastProcess", fn, func(fn KeyedBroadcastProcessFunction[K, IN, BROADCAST, OUT], c *chain.Collector[OUT]) chain.CoHandler[IN, BROADCAST] {
		return chain.CoHandler[IN, BROADCAST]{
			First:  func(v IN) error { c.Begin(); return c.End(fn.ProcessElement(v, keyed.keyed.Selector(v), c)) },
			Second: func(v BROADCAST) error { c.Begin(); return c.End(fn.ProcessBroadcastElement(v, c)) },
			Timer:  timerHandler[K](fn, c),
		}
	})}
}
