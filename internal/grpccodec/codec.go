// Package grpccodec is a gRPC codec for protocol buffers that passes on the values of records without copying them, and pools buffers
// of every size.
package grpccodec

import (
	"fmt"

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

// Buffers returns the pool for a connection's frames.
func Buffers() mem.BufferPool { return buffers }

// `buffers` is the pool that all connections share. It has a tier for each power of two from 256 bytes to 16 MiB. gRPC's default pool
// takes a 1 MiB buffer for each message above 32 KiB, and clearing that buffer costs more than the message itself.
var buffers, _ = mem.NewBinaryTieredBufferPool(8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24) // fails only if a size overflows
