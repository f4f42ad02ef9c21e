package chain

import (
	"errors"
	"reflect"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Input is a stream with or without keys.
type Input[T any] interface {
	DataStream() *Stream[T]
	// Keying returns how the stream's keys are computed, or nil if the stream has no key.
	Keying() *Keying[T]
}

// Stream is a stream of values of one type.
type Stream[T any] struct {
	Graph *Graph
	// Node is the operator that produces the stream. It is nil after a union or a repartitioning.
	Node  *Node
	Parts []Part[T]
}

// Part is one operator's output within a stream, with its partitioning.
type Part[T any] struct {
	out          *Output[T]
	partitioning holdfastv1.Partitioning
	partition    func(v T, subtasks int) int
	// revisions is set if the consumers want each version of a provisional result.
	revisions bool
}

// StreamOf returns a stream for a new output of an operator.
func StreamOf[T any](env *Graph, n *Node) *Stream[T] {
	return &Stream[T]{Graph: env, Node: n, Parts: []Part[T]{{out: &Output[T]{Node: n}, partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}}}
}

// KeyedStream is a stream whose values have a key.
type KeyedStream[K, T any] struct {
	Base     *Stream[T]
	Selector func(T) K
	By       *Keying[T]
}

// Keying says how a keyed operator gets the encoded key of a value.
type Keying[T any] struct {
	Encode       func(dst []byte, v T) []byte
	Partitioning holdfastv1.Partitioning
	KeyType      string
	// ByOrigin is set instead of Encode if provisional values are partitioned by origin, and all other values by sender. With
	// InLanes, the results of windows and joins are partitioned by their lanes instead.
	ByOrigin, InLanes bool
	// OnlyForJoins is set if a key may be NullKey.
	OnlyForJoins bool
	// WithKey is set if only the sender can compute keys. The function attaches the sender's key to a received value.
	WithKey func(v T, key []byte) T
}

// DataStream implements Input.
func (s *Stream[T]) DataStream() *Stream[T] { return s }

// Keying implements Input.
func (s *Stream[T]) Keying() *Keying[T] { return nil }

// DataStream implements Input.
func (s *KeyedStream[K, T]) DataStream() *Stream[T] { return s.Base }

// Keying implements Input.
func (s *KeyedStream[K, T]) Keying() *Keying[T] { return s.By }

// KeyBy gives each value of a stream the key that `selector` returns.
func KeyBy[K, T any](s *Stream[T], selector func(T) K, p holdfastv1.Partitioning) *KeyedStream[K, T] {
	if selector == nil {
		s.Graph.Problem(errors.New("KeyBy needs a function"))
	}
	encode := statecodec.KeyEncoder[K]()
	return &KeyedStream[K, T]{Base: s, Selector: selector, By: &Keying[T]{
		Partitioning: p, KeyType: statecodec.KeyType[K](),
		Encode: func(dst []byte, v T) []byte { return encode(dst, selector(v)) },
	}}
}

// IsNilValue reports whether v is nil, or holds a nil pointer, function, map, channel or slice.
func IsNilValue(v any) bool {
	if v == nil {
		return true
	}
	r := reflect.ValueOf(v)
	switch r.Kind() {
	case reflect.Pointer, reflect.Func, reflect.Map, reflect.Chan, reflect.Slice:
		return r.IsNil()
	}
	return false
}

// Serializer encodes and decodes values that are sent to other subtasks. It has the methods of holdfast.TypeSerializer.
type Serializer[T any] interface {
	// Serialize appends a value to dst.
	Serialize(dst []byte, value T) ([]byte, error)
	// Deserialize decodes a value. It must not retain b.
	Deserialize(b []byte) (T, error)
}

// Returns sets the serializer that encodes the stream's values when they are sent to other subtasks.
func (s *Stream[T]) Returns(serializer Serializer[T]) *Stream[T] {
	if IsNilValue(serializer) {
		s.Graph.Problem(errors.New("Returns needs a serializer"))
		return s
	}
	for _, p := range s.Parts {
		p.out.Serializer = serializer
	}
	return s
}

// SetParallelism sets the number of subtasks of the operator that produces the stream.
func (s *Stream[T]) SetParallelism(n int) {
	s.Graph.SetNumber(s.Node, "parallelism", n, func(o *Node) { o.Parallelism = n })
}

// SetMaxParallelism sets the number of key groups of the operator that produces the stream.
func (s *Stream[T]) SetMaxParallelism(n int) {
	s.Graph.SetNumber(s.Node, "max parallelism", n, func(o *Node) { o.MaxParallel = n })
}

func (s *Stream[T]) chaining(set func(*Node)) {
	if s.Node == nil {
		s.Graph.Problem(errors.New("chaining applies to one operator: set it before Union, Rebalance, Broadcast and PartitionCustom, or after the next function"))
		return
	}
	set(s.Node)
}

// Union merges several streams into one. Values from different streams arrive in no particular order.
func Union[T any](first *Stream[T], more ...*Stream[T]) *Stream[T] {
	u := &Stream[T]{Graph: first.Graph, Parts: first.Parts[:len(first.Parts):len(first.Parts)]}
	for _, s := range more {
		u.Parts = append(u.Parts, s.Parts...)
	}
	return u
}

// Partitioned returns the stream with another partitioning. If `partition` is not nil, it picks the subtask for each value.
func Partitioned[T any](s *Stream[T], by holdfastv1.Partitioning, partition func(T, int) int) *Stream[T] {
	p := &Stream[T]{Graph: s.Graph}
	for _, of := range s.Parts {
		p.Parts = append(p.Parts, Part[T]{of.out, by, partition, of.revisions})
	}
	return p
}

// ReplaceParts returns the union of what `replace` makes of each part of the stream. Each part keeps its partitioning.
func (s *Stream[T]) ReplaceParts(replace func(part *Stream[T]) *Stream[T]) *Stream[T] {
	all := &Stream[T]{Graph: s.Graph}
	for _, p := range s.Parts {
		p.out = replace(&Stream[T]{Graph: s.Graph, Parts: []Part[T]{p}}).Out()
		all.Parts = append(all.Parts, p)
	}
	return all
}

// WithRevisions returns the stream for consumers that want each version of a provisional result.
func (s *Stream[T]) WithRevisions() *Stream[T] {
	marked := &Stream[T]{Graph: s.Graph, Node: s.Node, Parts: slices.Clone(s.Parts)}
	for i := range marked.Parts {
		marked.Parts[i].revisions = true
	}
	return marked
}

// HasRevisions reports whether the stream comes from WithRevisions, directly or through stateless functions.
func (s *Stream[T]) HasRevisions() bool {
	return slices.ContainsFunc(s.Parts, func(p Part[T]) bool { return p.revisions || p.out.Node.wantsRevisions && !p.out.Node.Keyed() })
}

// Out returns the output of the operator that produces the stream. The stream must not be a union.
func (s *Stream[T]) Out() *Output[T] { return s.Parts[0].out }

// StartNewChain makes the operator of the stream start a chain.
func (s *Stream[T]) StartNewChain() { s.chaining(func(o *Node) { o.StartsChain = true }) }

// DisableChaining gives the operator of the stream a chain of its own.
func (s *Stream[T]) DisableChaining() {
	s.chaining(func(o *Node) { o.StartsChain, o.endsChain = o.Source == nil, true })
}

// KeyDecoder returns the inverse of statecodec.KeyEncoder.
func KeyDecoder[K any]() func([]byte) (K, error) {
	if t := reflect.TypeFor[K](); t.Kind() == reflect.Slice {
		return func(b []byte) (K, error) {
			return reflect.ValueOf(append([]byte{}, b...)).Convert(t).Interface().(K), nil
		}
	}
	c, err := statecodec.New[K]()
	if err != nil {
		return func([]byte) (k K, _ error) { return k, err }
	}
	return c.Decode
}

// HasPartialRows reports whether any operator upstream has PartialRows set. The table of an earlier join does not count.
func (s *Stream[T]) HasPartialRows() bool {
	partial := map[*Node]bool{}
	for _, n := range s.Graph.Nodes { // inputs come first
		partial[n] = n.PartialRows || slices.ContainsFunc(n.Inputs, func(e Edge) bool { return !e.Table && partial[e.From] })
	}
	return slices.ContainsFunc(s.Parts, func(p Part[T]) bool { return partial[p.out.Node] })
}
