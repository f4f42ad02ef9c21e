package relational

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// binarySizes has the sizes of the big-endian numbers of Kafka's serializers.
var binarySizes = map[planv1.Kind]int{
	planv1.Kind_KIND_INT2: 2, planv1.Kind_KIND_INT4: 4, planv1.Kind_KIND_INT8: 8, planv1.Kind_KIND_FLOAT4: 4, planv1.Kind_KIND_FLOAT8: 8,
}

func parseBinary(t *planv1.Type, data []byte) (value.Value, error) {
	if size := binarySizes[t.Kind]; len(data) != size {
		return value.Value{}, fmt.Errorf("in the format kafka, the type %s has %d bytes, got %d", value.KindName(t.Kind), size, len(data))
	}
	n := int64(int8(data[0]))
	for _, b := range data[1:] {
		n = n<<8 | int64(b)
	}
	switch t.Kind {
	case planv1.Kind_KIND_FLOAT4:
		return value.Float(float64(math.Float32frombits(uint32(n)))), nil
	case planv1.Kind_KIND_FLOAT8:
		return value.Float(math.Float64frombits(uint64(n))), nil
	}
	return value.Int(n), nil
}

func appendBinary(dst []byte, t *planv1.Type, v value.Value) []byte {
	switch t.Kind {
	case planv1.Kind_KIND_INT2:
		return binary.BigEndian.AppendUint16(dst, uint16(v.Int()))
	case planv1.Kind_KIND_INT4:
		return binary.BigEndian.AppendUint32(dst, uint32(v.Int()))
	case planv1.Kind_KIND_FLOAT4:
		return binary.BigEndian.AppendUint32(dst, math.Float32bits(float32(v.Float())))
	case planv1.Kind_KIND_FLOAT8:
		return binary.BigEndian.AppendUint64(dst, math.Float64bits(v.Float()))
	}
	return binary.BigEndian.AppendUint64(dst, uint64(v.Int()))
}
