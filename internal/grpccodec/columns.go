package grpccodec

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file encodes and decodes the columns of numbers that every batch has. The protobuf library would compute the size of each number
// three times, and then append it with a call. It would also read each number with a call.

var (
	batchFields = (&holdfastv1.OutputBatch{}).ProtoReflect().Descriptor().Fields()

	keyLengths    = batchFields.ByName("key_lengths")
	valueLengths  = batchFields.ByName("value_lengths")
	timestamps    = batchFields.ByName("timestamps_ms")
	recordOrigins = batchFields.ByName("record_origins")
	recordOffsets = batchFields.ByName("record_offsets")

	columns = []protoreflect.FieldDescriptor{keyLengths, valueLengths, timestamps, recordOrigins, recordOffsets}
)

// mostColumnBytes returns the room that appendColumns needs.
func mostColumnBytes(b *holdfastv1.OutputBatch) int {
	narrow, wide := len(b.KeyLengths)+len(b.ValueLengths)+len(b.RecordOrigins), len(b.TimestampsMs)+len(b.RecordOffsets)
	return len(columns)*columnHead + narrow*binary.MaxVarintLen32 + (wide+1)*binary.MaxVarintLen64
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
			binary.LittleEndian.PutUint64(to[size:size+8], v|continued&(1<<(8*last&63)-1))
			size += last + 1
		default:
			size += binary.PutUvarint(to[size:], v)
		}
	}
	return size
}

// mergeColumns merges an encoded part of a batch into the batch. The library gets all other fields, and any column that is malformed.
func mergeColumns(b []byte, to *holdfastv1.OutputBatch) error {
	library := proto.UnmarshalOptions{Merge: true}
	for at := 0; at < len(b); {
		number, kind, size := protowire.ConsumeField(b[at:])
		if size < 0 {
			break
		}
		if kind != protowire.BytesType || !isColumn(number) {
			at += size
			continue
		}
		if err := library.Unmarshal(b[:at], to); err != nil {
			return err
		}
		b, at = b[at:], size
		_, _, tagBytes := protowire.ConsumeTag(b)
		if packed, _ := protowire.ConsumeBytes(b[tagBytes:]); unpackColumn(to, number, packed) {
			b, at = b[size:], 0
		}
	}
	return library.Unmarshal(b, to)
}

func isColumn(number protowire.Number) bool {
	return slices.ContainsFunc(columns, func(f protoreflect.FieldDescriptor) bool { return f.Number() == number })
}

func unpackColumn(to *holdfastv1.OutputBatch, number protowire.Number, packed []byte) bool {
	switch number {
	case keyLengths.Number():
		return unpack(&to.KeyLengths, packed)
	case valueLengths.Number():
		return unpack(&to.ValueLengths, packed)
	case timestamps.Number():
		return unpack(&to.TimestampsMs, packed)
	case recordOrigins.Number():
		return unpack(&to.RecordOrigins, packed)
	}
	return unpack(&to.RecordOffsets, packed)
}

// `continued` selects the highest bit of each byte. In a varint, that bit is set in every byte but the last.
const continued = 0x8080808080808080

// countVarints returns the number of varints that end in b.
func countVarints(b []byte) (count int) {
	for ; len(b) >= 8; b = b[8:] {
		count += bits.OnesCount64(^binary.LittleEndian.Uint64(b) & continued)
	}
	for _, c := range b {
		count += int(^c >> 7)
	}
	return count
}

// `unpack` appends varints to a column. If they are malformed, it appends nothing and returns false.
func unpack[T uint32 | int64](column *[]T, packed []byte) bool {
	count := countVarints(packed)
	all := slices.Grow(*column, count)[:len(*column)+count]
	numbers := all[len(*column):]
	for i := range numbers {
		var v uint64
		size := 0
		if first := packed[0]; first < 0x80 {
			v, size = uint64(first), 1
		} else if second := packed[1]; second < 0x80 {
			v, size = uint64(first&0x7f)|uint64(second)<<7, 2
		} else if len(packed) >= 8 && ^binary.LittleEndian.Uint64(packed)&continued != 0 {
			v = binary.LittleEndian.Uint64(packed)
			ends := ^v & continued
			v, size = v&(ends^(ends-1)), bits.TrailingZeros64(ends)/8+1
			v = v&0x007f007f007f007f | v&0x7f007f007f007f00>>1
			v = v&0x00003fff00003fff | v&0x3fff00003fff0000>>2
			v = v&0x0fffffff | v>>32<<28
		} else if v, size = protowire.ConsumeVarint(packed); size < 0 {
			return false
		}
		if signed := ^T(0) < 0; signed {
			v = uint64(protowire.DecodeZigZag(v))
		}
		numbers[i], packed = T(v), packed[size:]
	}
	if len(packed) > 0 {
		return false
	}
	*column = all
	return true
}
