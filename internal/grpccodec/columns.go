package grpccodec

import (
	"encoding/binary"
	"math/bits"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file encodes the columns of numbers that every batch has. The protobuf library would compute the size of each number three
// times, and then append it with a call.

var (
	batchFields = (&holdfastv1.OutputBatch{}).ProtoReflect().Descriptor().Fields()

	keyLengths    = batchFields.ByName("key_lengths")
	valueLengths  = batchFields.ByName("value_lengths")
	timestamps    = batchFields.ByName("timestamps_ms")
	recordOrigins = batchFields.ByName("record_origins")
	recordOffsets = batchFields.ByName("record_offsets")
)

// mostColumnBytes returns the room that appendColumns needs.
func mostColumnBytes(b *holdfastv1.OutputBatch) int {
	const columns = 5
	narrow, wide := len(b.KeyLengths)+len(b.ValueLengths)+len(b.RecordOrigins), len(b.TimestampsMs)+len(b.RecordOffsets)
	return columns*columnHead + narrow*binary.MaxVarintLen32 + (wide+1)*binary.MaxVarintLen64
}

// columnHead is the most bytes of a column's tag and length.
const columnHead = 1 + binary.MaxVarintLen32

// appendColumns appends the fields above. dst must have room for mostColumnBytes.
func appendColumns(dst []byte, b *holdfastv1.OutputBatch) []byte {
	dst = appendColumn(dst, keyLengths, b.KeyLengths)
	dst = appendColumn(dst, valueLengths, b.ValueLengths)
	dst = appendColumn(dst, timestamps, b.TimestampsMs)
	dst = appendColumn(dst, recordOrigins, b.RecordOrigins)
	return appendColumn(dst, recordOffsets, b.RecordOffsets)
}

// appendColumn appends a packed field of the type uint32 or sint64.
func appendColumn[T uint32 | int64](dst []byte, field protoreflect.FieldDescriptor, column []T) []byte {
	if len(column) == 0 {
		return dst
	}
	room := dst[len(dst)+columnHead : cap(dst)]
	packed := room[:pack(room, column)]
	return append(beginField(dst, field, len(packed)), packed...)
}

// `pack` writes numbers as varints, and returns their size. It may change eight more bytes.
func pack[T uint32 | int64](to []byte, column []T) (size int) {
	for _, number := range column {
		v := uint64(number)
		if signed := ^T(0) < 0; signed {
			v = protowire.EncodeZigZag(int64(number))
		}
		switch {
		case v < 1<<7:
			to[size] = byte(v)
			size++
		case v < 1<<14:
			binary.LittleEndian.PutUint16(to[size:size+2], uint16(v&0x7f|0x80|v>>7<<8))
			size += 2
		case v < 1<<56:
			last := (bits.Len64(v) - 1) / 7
			v = v&0x0fffffff | v>>28<<32
			v = v&0x00003fff00003fff | v&0x0fffc0000fffc000<<2
			v = v&0x007f007f007f007f | v&0x3f803f803f803f80<<1
			binary.LittleEndian.PutUint64(to[size:size+8], v|0x8080808080808080&(1<<(8*last&63)-1))
			size += last + 1
		default:
			size += binary.PutUvarint(to[size:], v)
		}
	}
	return size
}
