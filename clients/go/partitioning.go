package holdfast

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TypeSerializer encodes and decodes values that are sent to other subtasks. It must be safe for concurrent use.
type TypeSerializer[T any] interface {
	// Serialize appends the encoded value to dst.
	Serialize(dst []byte, value T) ([]byte, error)
	// Deserialize decodes a value. The result must not refer to b.
	Deserialize(b []byte) (T, error)
}

// Returns sets how the values of this stream are encoded when they are sent to other subtasks. By default the encoding is derived
// from the values' type and preserves every value exactly. Execute refuses types for which that is impossible: channels, functions,
// interfaces and structs with unexported fields.
func (s *DataStream[T]) Returns(serializer TypeSerializer[T]) *DataStream[T] {
	s.stream.Returns(serializer)
	return s
}

// SetParallelism sets the number of subtasks of the operator that produces this stream. It overrides the environment's
// parallelism. If the next operator has a different parallelism, values are distributed round-robin, as with [Rebalance].
func (s *DataStream[T]) SetParallelism(n int) *DataStream[T] {
	s.stream.SetParallelism(n)
	return s
}

// SetMaxParallelism sets the number of key groups of the operator that produces this stream. It overrides the environment's
// setting.
func (s *DataStream[T]) SetMaxParallelism(n int) *DataStream[T] {
	s.stream.SetMaxParallelism(n)
	return s
}

// StartNewChain makes the operator that produces this stream the first of a new chain. The operator's subtasks then run
// concurrently with the upstream operators, and receive values through the nodes.
func (s *DataStream[T]) StartNewChain() *DataStream[T] {
	s.stream.StartNewChain()
	return s
}

// DisableChaining runs the operator that produces this stream in a chain of its own, apart from both upstream and downstream
// operators.
func (s *DataStream[T]) DisableChaining() *DataStream[T] {
	s.stream.DisableChaining()
	return s
}

// Union merges several streams into one. The order of values from different streams is not defined.
func Union[T any](first *DataStream[T], more ...*DataStream[T]) *DataStream[T] {
	all := chain.Union(first.stream)
	for _, s := range more {
		all = chain.Union(all, s.stream)
	}
	return &DataStream[T]{all}
}

// Rebalance distributes values round-robin over the subtasks of the next operator.
func Rebalance[T any](s *DataStream[T]) *DataStream[T] {
	return &DataStream[T]{chain.Partitioned(s.stream, holdfastv1.Partitioning_PARTITIONING_REBALANCE, nil)}
}

// Broadcast sends every value to every subtask of the next operator.
func Broadcast[T any](s *DataStream[T]) *DataStream[T] {
	return &DataStream[T]{chain.Partitioned(s.stream, holdfastv1.Partitioning_PARTITIONING_BROADCAST, nil)}
}

// PartitionCustom sends each value to the downstream subtask that `partitioner` chooses for the value's key. `partitioner` must
// return an index from 0 to subtasks-1. Unlike [KeyBy], PartitionCustom does not make keyed state available.
func PartitionCustom[K, T any](s *DataStream[T], partitioner func(key K, subtasks int) int, selector func(T) K) *DataStream[T] {
	if partitioner == nil || selector == nil {
		s.stream.Graph.Problem(errors.New("PartitionCustom needs a partitioner and a key function"))
	}
	partition := func(v T, subtasks int) int { return partitioner(selector(v), subtasks) }
	return &DataStream[T]{chain.Partitioned(s.stream, holdfastv1.Partitioning_PARTITIONING_REBALANCE, partition)}
}
