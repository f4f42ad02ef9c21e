// Package grpccodec is a gRPC codec for protocol buffers that uses a custom buffer pool. gRPC's own pool takes a 1 MiB buffer for
// each message above 32 KiB, and clears the whole buffer. When records come in batches, the clearing costs more than the message
// itself.
package grpccodec

import (
	"fmt"
	"math/bits"
	"sync"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	protobuf "google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Codec implements [encoding.CodecV2].
type Codec struct{}

var _ encoding.CodecV2 = Codec{}

// Name implements [encoding.CodecV2]. It returns the name of gRPC's own codec, because the encoding is the same.
func (Codec) Name() string { return proto.Name }

// Marshal implements [encoding.CodecV2].
func (Codec) Marshal(v any) (mem.BufferSlice, error) {
	m, ok := v.(protobuf.Message)
	if !ok {
		return nil, fmt.Errorf("marshal: %T is not a protocol buffer", v)
	}
	if host, ok := v.(*holdfastv1.HostMessage); ok && len(host.GetInput().GetBatch().GetValues()) >= sharedFrom {
		return marshalInput(host.GetInput())
	}
	if operator, ok := v.(*holdfastv1.OperatorMessage); ok && len(operator.GetSinkOutput().GetBatch().GetValues()) >= sharedFrom {
		return marshalOutput(operator.GetSinkOutput())
	}
	size := protobuf.Size(m)
	how := protobuf.MarshalOptions{UseCachedSize: true}
	if mem.IsBelowBufferPoolingThreshold(size) {
		b, err := how.Marshal(m)
		return mem.BufferSlice{mem.SliceBuffer(b)}, err
	}
	b := buffers.Get(size)
	if _, err := how.MarshalAppend((*b)[:0], m); err != nil {
		buffers.Put(b)
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(b, buffers)}, nil
}

// Unmarshal implements [encoding.CodecV2].
func (Codec) Unmarshal(data mem.BufferSlice, v any) error {
	if m, ok := v.(*Borrowed); ok {
		return m.unmarshal(data)
	}
	m, ok := v.(protobuf.Message)
	if !ok {
		return fmt.Errorf("unmarshal: %T is not a protocol buffer", v)
	}
	b := Join(data)
	defer b.Free()
	return protobuf.Unmarshal(b.ReadOnlyData(), m)
}

// Join returns the pieces of a message as one buffer, which the caller must free.
func Join(data mem.BufferSlice) mem.Buffer { return data.MaterializeToBuffer(buffers) }

// Buffers returns the pool for a connection's frames. Unlike gRPC's pool, this pool does not clear a buffer before reusing the
// buffer for a frame.
func Buffers() mem.BufferPool { return buffers }

// `buffers` is the pool that all connections share.
var buffers = new(pool)

// `pool` holds buffers grouped by size, which is a power of two. Buffers are handed out without being cleared.
type pool [maxBits + 1]sync.Pool

// maxBits is the base-2 logarithm of the largest message size.
const maxBits = 24

// Get implements [mem.BufferPool].
func (p *pool) Get(n int) *[]byte {
	class := bits.Len(uint(max(n, 1) - 1))
	if class > maxBits {
		b := make([]byte, n)
		return &b
	}
	b, _ := p[class].Get().(*[]byte)
	if b == nil {
		b = new(make([]byte, n, 1<<class))
	}
	*b = (*b)[:n]
	return b
}

// Put implements [mem.BufferPool].
func (p *pool) Put(b *[]byte) {
	if class := bits.Len(uint(cap(*b))) - 1; class >= 0 && class <= maxBits && cap(*b) == 1<<class {
		p[class].Put(b)
	}
}
