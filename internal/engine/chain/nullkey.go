package chain

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// NullKey is the encoded key that matches nothing in a join, whatever the type of the other keys (docs/internals/protocol.md, 16.14).
const NullKey = "\xffnull\xff\xf8\x7f"

// HasNullKey reports whether the current key is [NullKey].
func (op *Operator) HasNullKey() bool { return string(op.Key) == NullKey }

// KeyByNullable is like [KeyBy] for the input of a join. A nil key becomes [NullKey].
func KeyByNullable[K, T any](s *Stream[T], selector func(T) *K) *KeyedStream[K, T] {
	if selector == nil {
		s.Graph.Problem(errors.New("KeyByNullable needs a function"))
	}
	keyed := KeyBy(s, func(v T) (zero K) {
		if key := selector(v); key != nil {
			return *key
		}
		return zero
	}, holdfastv1.Partitioning_PARTITIONING_HASH)
	encode := statecodec.KeyEncoder[K]()
	keyed.By.OnlyForJoins = true
	keyed.By.Encode = func(dst []byte, v T) []byte {
		if key := selector(v); key != nil {
			return encode(dst, *key)
		}
		return append(dst, NullKey...)
	}
	return keyed
}

// ForJoin returns the stream as the input of a join, which may have null keys.
func (s *KeyedStream[K, T]) ForJoin() *KeyedStream[K, T] {
	input := *s
	input.By = new(*s.By)
	input.By.OnlyForJoins = false
	return &input
}
