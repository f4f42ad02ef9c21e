package grpccodec

import (
	"encoding/binary"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// `joiner` copies the pieces of a message into one buffer, but only as far as they are needed.
type joiner struct {
	// `whole` has the message's length, and its first `joined` bytes. `rest` holds the other pieces.
	whole  []byte
	joined int
	rest   mem.BufferSlice
}

// `join` returns at least the first n bytes of the message, or all of a shorter message.
func (j *joiner) join(n int) []byte {
	for ; j.joined < n && len(j.rest) > 0; j.rest = j.rest[1:] {
		j.joined += copy(j.whole[j.joined:], j.rest[0].ReadOnlyData())
	}
	return j.whole[:j.joined]
}

// endsWith reports whether the message ends with the content of the field at the end of a path, and has the field only once. If so, all
// bytes before that content are joined.
func (j *joiner) endsWith(path []protoreflect.FieldDescriptor) bool {
	for at := 0; len(path) > 0; {
		head := j.join(at + 2*binary.MaxVarintLen64)[at:]
		number, kind, tagBytes := protowire.ConsumeTag(head)
		if tagBytes < 0 || kind != protowire.VarintType && kind != protowire.BytesType {
			return false
		}
		length, lengthBytes := protowire.ConsumeVarint(head[tagBytes:])
		at += tagBytes + lengthBytes
		switch left := uint64(len(j.whole) - at); {
		case lengthBytes < 0:
			return false
		case kind == protowire.VarintType:
		case number == path[0].Number() && length == left:
			path = path[1:]
		case number == path[0].Number() || length > left:
			return false
		default:
			at += int(length)
		}
	}
	return true
}
