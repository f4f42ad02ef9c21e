package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/chain"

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
	return &DataStream[OUT]{chain.Connect(first.input(), second.input(), uid, "CoFlatMap", fn, func(fn CoFlatMapFunction[IN1, IN2, OUT], c *chain.Collector[OUT]) chain.CoHandler[IN1, IN2] {
		return chain.CoHandler[IN1, IN2]{
			First:  func(v IN1) error { c.Begin(); return c.End(fn.FlatMap1(v, c)) },
			Second: func(v IN2) error { c.Begin(); return c.End(fn.FlatMap2(v, c)) },
		}
	})}
}

// CoProcess connects two keyed streams in one function. With OnTimer ([TimerFunction]) it has timers. See CoFlatMap.
func CoProcess[K Key, IN1, IN2, OUT any](first *KeyedStream[K, IN1], second *KeyedStream[K, IN2], uid string, fn KeyedCoProcessFunction[K, IN1, IN2, OUT]) *DataStream[OUT] {
	return &DataStream[OUT]{chain.Connect(first.input(), second.input(), uid, "KeyedCoProcess", fn, func(fn KeyedCoProcessFunction[K, IN1, IN2, OUT], c *chain.Collector[OUT]) chain.CoHandler[IN1, IN2] {
		return chain.CoHandler[IN1, IN2]{
			First:  func(v IN1) error { c.Begin(); return c.End(fn.ProcessElement1(v, first.keyed.Selector(v), c)) },
			Second: func(v IN2) error { c.Begin(); return c.End(fn.ProcessElement2(v, second.keyed.Selector(v), c)) },
			Timer:  timerHandler[K](fn, c),
		}
	})}
}

// BroadcastProcess connects a keyed stream with one that every subtask gets as a whole. With OnTimer ([TimerFunction]) it has timers.
// See CoFlatMap.
func BroadcastProcess[K Key, IN, BROADCAST, OUT any](keyed *KeyedStream[K, IN], broadcast *DataStream[BROADCAST], uid string, fn KeyedBroadcastProcessFunction[K, IN, BROADCAST, OUT]) *DataStream[OUT] {
	return &DataStream[OUT]{chain.Connect(keyed.input(), Broadcast(broadcast).input(), uid, "KeyedBroadcastProcess", fn, func(fn KeyedBroadcastProcessFunction[K, IN, BROADCAST, OUT], c *chain.Collector[OUT]) chain.CoHandler[IN, BROADCAST] {
		return chain.CoHandler[IN, BROADCAST]{
			First:  func(v IN) error { c.Begin(); return c.End(fn.ProcessElement(v, keyed.keyed.Selector(v), c)) },
			Second: func(v BROADCAST) error { c.Begin(); return c.End(fn.ProcessBroadcastElement(v, c)) },
			Timer:  timerHandler[K](fn, c),
		}
	})}
}
