package holdfast

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TypeSerializer writes values that go to other subtasks, and reads them there. It is called by several goroutines.
type TypeSerializer[T any] interface {
	// Serialize appends a value to dst.
	Serialize(dst []byte, value T) ([]byte, error)
	// Deserialize keeps nothing of b.
	Deserialize(b []byte) (T, error)
}

// Returns says how the values of this stream are written where they go to other subtasks. Without it that follows from their type:
// everything comes back as it was, and what could not (a channel, a function, an interface, a field that is not exported) is refused
// by Execute.
func (s *DataStream[T]) Returns(serializer TypeSerializer[T]) *DataStream[T] {
	s.stream.Returns(serializer)
	return s
}

// SetParallelism sets the number of subtasks of the operator that makes this stream, over that of the environment. If the next one
// has another number, its subtasks get one value after the other, as with Rebalance.
func (s *DataStream[T]) SetParallelism(n int) *DataStream[T] {
	s.stream.SetParallelism(n)
	return s
}

// SetMaxParallelism sets the number of key groups of the operator that makes this stream, over that of the environment.
func (s *DataStream[T]) SetMaxParallelism(n int) *DataStream[T] {
	s.stream.SetMaxParallelism(n)
	return s
}

// StartNewChain lets the operator that makes this stream begin a chain: its subtasks get their values from those before it through the
// nodes, and run beside them.
func (s *DataStream[T]) StartNewChain() *DataStream[T] {
	s.stream.StartNewChain()
	return s
}

// DisableChaining is StartNewChain, for the operators behind this one too: it is alone in its chain.
func (s *DataStream[T]) DisableChaining() *DataStream[T] {
	s.stream.DisableChaining()
	return s
}

// Union is the values of several streams as one. There is no order between them.
func Union[T any](first *DataStream[T], more ...*DataStream[T]) *DataStream[T] {
	all := chain.Union(first.stream)
	for _, s := range more {
		all = chain.Union(all, s.stream)
	}
	return &DataStream[T]{all}
}

// Rebalance gives the subtasks of the next operator one value after the other, and so the same number.
func Rebalance[T any](s *DataStream[T]) *DataStream[T] {
	return &DataStream[T]{chain.Partitioned(s.stream, holdfastv1.Partitioning_PARTITIONING_REBALANCE, nil)}
}

// Broadcast gives every subtask of the next operator all values.
func Broadcast[T any](s *DataStream[T]) *DataStream[T] {
	return &DataStream[T]{chain.Partitioned(s.stream, holdfastv1.Partitioning_PARTITIONING_BROADCAST, nil)}
}

// PartitionCustom gives each value to the subtask of the next operator that partitioner names for its key, from 0 to subtasks-1.
// It is no KeyBy: there is no keyed state behind it.
func PartitionCustom[K, T any](s *DataStream[T], partitioner func(key K, subtasks int) int, selector func(T) K) *DataStream[T] {
	if partitioner == nil || selector == nil {
		s.stream.Graph.Problem(errors.New("PartitionCustom needs a partitioner and a function for the key"))
	}
	partition := func(v T, subtasks int) int { return partitioner(selector(v), subtasks) }
	return &DataStream[T]{chain.Partitioned(s.stream, holdfastv1.Partitioning_PARTITIONING_REBALANCE, partition)}
}
