package provisional

import (
	"bytes"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// edgeForm is the first byte of a held value that JSON would have changed. No JSON begins with it.
const edgeForm = 0

// CodecOf returns a codec that keeps the values of a stream intact, or fails to encode them. It uses the stream's serializer if there
// is one. Otherwise it prefers the form of state, which the next version of the program can read, to the form of edges.
func CodecOf[T any](s *chain.Stream[T]) func(*chain.Operator) (statecodec.Codec[T], error) {
	return func(*chain.Operator) (statecodec.Codec[T], error) {
		if own := s.Out().Serializer; own != nil {
			decode := func(b []byte) (T, error) { return own.Deserialize(bytes.Clone(b)) }
			return statecodec.Codec[T]{Encode: own.Serialize, Decode: decode}, nil
		}
		c := &intactCodec[T]{}
		c.state, c.stateErr = statecodec.New[T]()
		if c.stateErr == nil && c.state.Name != "json" {
			return c.state, nil
		}
		c.edge, c.edgeErr = edgecodec.New[T]()
		return statecodec.Codec[T]{Encode: c.encode, Decode: c.decode}, nil
	}
}

// intactCodec has two codecs. Each is usable only if its error is nil.
type intactCodec[T any] struct {
	state             statecodec.Codec[T]
	edge              edgecodec.Codec[T]
	stateErr, edgeErr error
}

func (c *intactCodec[T]) encode(dst []byte, v T) ([]byte, error) {
	if c.stateErr == nil {
		if stored, err := statecodec.EncodeIntact(c.state, v); err == nil {
			return append(dst, stored...), nil
		}
	}
	if c.edgeErr != nil {
		return nil, c.edgeErr
	}
	return c.edge.Encode(append(dst, edgeForm), v)
}

func (c *intactCodec[T]) decode(b []byte) (v T, _ error) {
	rest, isEdgeForm := bytes.CutPrefix(b, []byte{edgeForm})
	switch {
	case isEdgeForm && c.edgeErr == nil:
		return c.edge.Decode(rest)
	case !isEdgeForm && c.stateErr == nil:
		return c.state.Decode(b)
	}
	return v, errDamaged
}
