package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/chain"

// KeyedBatchFunction is a function on a keyed stream that takes many values at a time: there
// is no call for each, and no cut of a checkpoint between them.
type KeyedBatchFunction[IN, OUT any] interface {
	ProcessBatch(batch *KeyedBatch[IN], out Collector[OUT]) error
}

// KeyedBatchFunc makes a KeyedBatchFunction of a plain function.
type KeyedBatchFunc[IN, OUT any] func(batch *KeyedBatch[IN], out Collector[OUT]) error

// ProcessBatch implements KeyedBatchFunction.
func (f KeyedBatchFunc[IN, OUT]) ProcessBatch(batch *KeyedBatch[IN], out Collector[OUT]) error {
	return f(batch, out)
}

// KeyedBatch is some values of a keyed stream, in their order, at least one. It is valid
// until ProcessBatch returns.
type KeyedBatch[T any] struct{ batch *chain.Batch[T] }

// Values are the values. They must not be changed.
func (b *KeyedBatch[T]) Values() []T { return b.batch.Values() }

// Use makes the key of value i the current one: states are those of that key until the next
// call.
func (b *KeyedBatch[T]) Use(i int) { b.batch.Use(i) }

// ProcessBatch applies fn to the values of a keyed stream, as many at a time as were read at
// once. Behind another operator with a key it is one at a time. See Map.
func ProcessBatch[K Key, IN, OUT any](s *KeyedStream[K, IN], uid string, fn KeyedBatchFunction[IN, OUT]) *DataStream[OUT] {
	return &DataStream[OUT]{chain.Operate(s.keyed, uid, "KeyedBatchProcess", fn, func(fn KeyedBatchFunction[IN, OUT], out chain.Emitter[OUT], here chain.Place) chain.Handler[IN] {
		c, current := &chain.Collector[OUT]{Emit: out, Here: here}, new(KeyedBatch[IN])
		return chain.Handler[IN]{Batch: func(b *chain.Batch[IN]) error {
			current.batch = b
			c.Begin()
			return c.End(fn.ProcessBatch(current, c))
		}}
	})}
}
