package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/chain"

// Map applies fn to each value. A pointer to a struct is copied for each
// attempt, so what Open puts into its fields belongs to that attempt.
//
// A function on a stream without a key may be called for some records ahead of
// the operators behind it; it is no place for side effects.
func Map[IN, OUT any](s Stream[IN], uid string, fn MapFunction[IN, OUT]) *DataStream[OUT] {
	out := chain.Transform(s.input(), uid, "Map", fn, mapping[IN, OUT])
	out.Node.Single = true
	return &DataStream[OUT]{out}
}

func mapping[IN, OUT any](fn MapFunction[IN, OUT], out chain.Emitter[OUT], here chain.Place) func(IN) error {
	return func(v IN) error {
		here.Enter()
		r, err := fn.Map(v)
		if err != nil {
			return err
		}
		return out(r)
	}
}

// Filter keeps the values that fn wants. See Map.
func Filter[T any](s Stream[T], uid string, fn FilterFunction[T]) *DataStream[T] {
	kept := chain.Transform(s.input(), uid, "Filter", fn, func(fn FilterFunction[T], out chain.Emitter[T], here chain.Place) func(T) error {
		return func(v T) error {
			here.Enter()
			keep, err := fn.Filter(v)
			if err != nil || !keep {
				return err
			}
			return out(v)
		}
	})
	kept.Node.Single = true
	return &DataStream[T]{kept}
}

// FlatMap applies fn to each value. See Map.
func FlatMap[IN, OUT any](s Stream[IN], uid string, fn FlatMapFunction[IN, OUT]) *DataStream[OUT] {
	return &DataStream[OUT]{chain.Transform(s.input(), uid, "FlatMap", fn, flatMapping[IN, OUT])}
}

func flatMapping[IN, OUT any](fn FlatMapFunction[IN, OUT], out chain.Emitter[OUT], here chain.Place) func(IN) error {
	c := &chain.Collector[OUT]{Emit: out, Here: here}
	return func(v IN) error {
		c.Begin()
		return c.End(fn.FlatMap(v, c))
	}
}

// Process applies fn to each value and its key. With OnTimer ([TimerFunction]) it has timers. See Map.
func Process[K Key, IN, OUT any](s *KeyedStream[K, IN], uid string, fn KeyedProcessFunction[K, IN, OUT]) *DataStream[OUT] {
	selector := s.keyed.Selector
	return &DataStream[OUT]{chain.Operate(s.input(), uid, "KeyedProcess", fn, func(fn KeyedProcessFunction[K, IN, OUT], out chain.Emitter[OUT], here chain.Place) chain.Handler[IN] {
		c := &chain.Collector[OUT]{Emit: out, Here: here}
		return chain.Handler[IN]{Timer: timerHandler[K](fn, c), Value: func(v IN) error {
			c.Begin()
			return c.End(fn.ProcessElement(v, selector(v), c))
		}}
	})}
}
