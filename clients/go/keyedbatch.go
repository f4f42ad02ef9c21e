package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/chain"

// KeyedBatchFunction processes many values of a keyed stream in one call. This saves a call for each value. A checkpoint never
// falls inside a batch.
type KeyedBatchFunction[IN, OUT any] interface {
	ProcessBatch(batch *KeyedBatch[IN], out Collector[OUT]) error
}

// KeyedBatchFunc adapts a plain function to [KeyedBatchFunction].
type KeyedBatchFunc[IN, OUT any] func(batch *KeyedBatch[IN], out Collector[OUT]) error

// ProcessBatch implements KeyedBatchFunction.
func (f KeyedBatchFunc[IN, OUT]) ProcessBatch(batch *KeyedBatch[IN], out Collector[OUT]) error {
	return f(batch, out)
}

// KeyedBatch holds one or more values of a keyed stream, in stream order. It is valid until ProcessBatch returns.
type KeyedBatch[T any] struct{ batch *chain.Batch[T] }

// Values returns the values of the batch. The caller must not modify them.
func (b *KeyedBatch[T]) Values() []T { return b.batch.Values() }

// Use makes the key of value i the current key. The function's states refer to that key until the next call of Use.
func (b *KeyedBatch[T]) Use(i int) { b.batch.Use(i) }

// ProcessBatch applies fn to the values of a keyed stream in batches. Each batch holds the values that were read together. After
// another keyed operator in the same chain, each batch has one value. See [Map] for how functions are run.
func ProcessBatch[K Key, IN, OUT any](s *KeyedStream[K, IN], uid string, fn KeyedBatchFunction[IN, OUT]) *DataStream[OUT] {
	return &DataStream[OUT]{chain.Operate(heldInput(s.input(), uid), uid, "KeyedBatchProcess", fn, func(fn KeyedBatchFunction[IN, OUT], out chain.Emitter[OUT], here chain.Place) chain.Handler[IN] {
		c, current := &chain.Collector[OUT]{Emit: out, Here: here}, new(KeyedBatch[IN])
		return chain.Handler[IN]{Batch: func(b *chain.Batch[IN]) error {
			current.batch = b
			c.Begin()
			return c.End(fn.ProcessBatch(current, c))
		}}
	})}
}
