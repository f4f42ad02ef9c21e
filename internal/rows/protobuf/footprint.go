package protobuf

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/rows"
)

const (
	// messageBytes and valueBytes are the approximate numbers of bytes that dynamicpb uses for a message and for any other value.
	messageBytes, valueBytes = 500, 50
	// `harmless` is the payload size up to which decoding cannot need much memory, so that no estimate is necessary.
	harmless = 64 << 10
)

// Footprint returns about how much memory Decode takes for a payload. The result is 0 for a small payload, and for a payload that
// Decode rejects as too large.
func (s *Schema) Footprint(payload []byte) int64 {
	if len(payload) <= harmless {
		return 0
	}
	d, payload := s.indexed(payload)
	if d == nil {
		return 0
	}
	if need := footprint(d, payload, 0); need <= rows.DecodingBytes() {
		return need
	}
	return 0
}

// checkFootprint rejects a payload whose decoded message would not fit into memory.
func checkFootprint(d protoreflect.MessageDescriptor, payload []byte) error {
	if len(payload) <= harmless {
		return nil
	}
	if need, most := footprint(d, payload, 0), rows.DecodingBytes(); need > most {
		return rows.Reject("decoding the message needs about %d MiB, but this process has %d MiB for that; give it more memory", need>>20, most>>20)
	}
	return nil
}

// `footprint` estimates the memory of a decoded message. It stops at the first error, as decoding does.
func footprint(d protoreflect.MessageDescriptor, payload []byte, depth int) int64 {
	size := int64(messageBytes)
	for len(payload) > 0 && depth <= rows.MaxDepth {
		number, kind, n := protowire.ConsumeField(payload)
		if n < 0 {
			break
		}
		_, _, tag := protowire.ConsumeTag(payload)
		f, content := d.Fields().ByNumber(number), payload[tag:n]
		payload = payload[n:]
		if kind == protowire.BytesType {
			content, _ = protowire.ConsumeBytes(content)
		}
		switch {
		case f == nil:
		case f.Message() != nil:
			size += footprint(f.Message(), content, depth+1)
		case kind == protowire.BytesType && f.IsList() && f.Kind() != protoreflect.StringKind && f.Kind() != protoreflect.BytesKind:
			size += valueBytes * packedCount(f.Kind(), content)
		default:
			size += valueBytes + int64(len(content))
		}
	}
	return size
}

// packedCount returns the number of values in a packed list.
func packedCount(kind protoreflect.Kind, content []byte) (n int64) {
	switch kind {
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return int64(len(content) / 8)
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return int64(len(content) / 4)
	}
	for _, b := range content {
		if b < 0x80 { // the last byte of a varint
			n++
		}
	}
	return n
}
