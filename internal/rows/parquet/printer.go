package parquet

import (
	"encoding/binary"
	"math"
	"strconv"
	"time"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"github.com/holdfast-io/holdfast/internal/rows"
)

var (
	millis = format.TimeUnit{Value: &format.MilliSeconds{}}
	micros = format.TimeUnit{Value: &format.MicroSeconds{}}
	nanos  = format.TimeUnit{Value: &format.NanoSeconds{}}
)

// convertedTypes maps Parquet's legacy annotations to the logical types that replaced those annotations.
var convertedTypes = map[deprecated.ConvertedType]format.LogicalTypeValue{
	deprecated.UTF8: &format.StringType{}, deprecated.Enum: &format.EnumType{}, deprecated.Json: &format.JsonType{},
	deprecated.List: &format.ListType{}, deprecated.Map: &format.MapType{}, deprecated.Date: &format.DateType{},
	deprecated.Int8: &format.IntType{BitWidth: 8, IsSigned: true}, deprecated.Int16: &format.IntType{BitWidth: 16, IsSigned: true},
	deprecated.Uint32: &format.IntType{BitWidth: 32}, deprecated.Uint64: &format.IntType{BitWidth: 64},

	deprecated.TimeMillis:      &format.TimeType{IsAdjustedToUTC: true, Unit: millis},
	deprecated.TimeMicros:      &format.TimeType{IsAdjustedToUTC: true, Unit: micros},
	deprecated.TimestampMillis: &format.TimestampType{IsAdjustedToUTC: true, Unit: millis},
	deprecated.TimestampMicros: &format.TimestampType{IsAdjustedToUTC: true, Unit: micros},
}

func logicalType(e *format.SchemaElement) format.LogicalTypeValue {
	switch {
	case e.LogicalType.Value != nil || !e.ConvertedType.Valid:
		return e.LogicalType.Value
	case e.ConvertedType.V == deprecated.Decimal:
		return &format.DecimalType{Scale: e.Scale.V, Precision: e.Precision.V}
	case e.ConvertedType.V == deprecated.MapKeyValue:
		return &format.MapType{}
	}
	return convertedTypes[e.ConvertedType.V]
}

// valueSize returns the size of a value in bytes, or 0 if the size varies.
func valueSize(e *format.SchemaElement) int {
	return map[format.Type]int{
		format.Boolean: 1, format.Int32: 4, format.Int64: 8, format.Int96: 12, format.Float: 4, format.Double: 8,
		format.FixedLenByteArray: int(e.TypeLength.V),
	}[e.Type.V]
}

// `integer` decodes an INT32 or INT64.
func integer(v []byte) int64 {
	if len(v) == 4 {
		return int64(int32(binary.LittleEndian.Uint32(v)))
	}
	return int64(binary.LittleEndian.Uint64(v))
}

// `float` decodes a FLOAT or DOUBLE.
func float(v []byte) float64 {
	if len(v) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(v)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(v))
}

// printer appends the JSON of a value.
type printer func(dst, v []byte) ([]byte, error)

func (r *reader) printer(n *node) printer {
	e := n.element
	if n.unit != 0 && e.Type.V == format.Int64 {
		return func(dst, v []byte) ([]byte, error) { return rows.AppendDuration(dst, integer(v), n.unit), nil }
	}
	if e.ConvertedType.Valid && e.ConvertedType.V == deprecated.Interval && valueSize(e) == 12 {
		return printInterval
	}
	switch e.Type.V {
	case format.Boolean:
		return func(dst, v []byte) ([]byte, error) { return strconv.AppendBool(dst, v[0] != 0), nil }
	case format.Float, format.Double:
		return func(dst, v []byte) ([]byte, error) { return rows.AppendFloat(dst, float(v), 8*len(v)), nil }
	case format.Int32, format.Int64:
		return integerPrinter(e)
	case format.Int96:
		return printInt96
	}
	switch t := logicalType(e).(type) {
	case *format.StringType, *format.EnumType:
		return rows.AppendText
	case *format.JsonType:
		return r.printJSON
	case *format.DecimalType:
		return func(dst, v []byte) ([]byte, error) { return rows.AppendBinaryDecimal(dst, v, int(t.Scale)) }
	case *format.UUIDType:
		if valueSize(e) == 16 {
			return func(dst, v []byte) ([]byte, error) { return rows.AppendUUID(dst, [16]byte(v)), nil }
		}
	case *format.Float16Type:
		if valueSize(e) == 2 {
			return printFloat16
		}
	}
	return func(dst, v []byte) ([]byte, error) { return rows.AppendBytes(dst, v), nil }
}

func (r *reader) printJSON(dst, v []byte) ([]byte, error) {
	value, err := rows.ParseValue(v)
	if err != nil {
		return dst, err
	}
	return append(dst, value...), r.converter.Check(value)
}

func integerPrinter(e *format.SchemaElement) printer {
	switch t := logicalType(e).(type) {
	case *format.DecimalType:
		if t.Scale < 0 || t.Scale > rows.MaxDigits {
			fail("column %q has an invalid scale", e.Name)
		}
		return func(dst, v []byte) ([]byte, error) { return rows.AppendDecimal(dst, integer(v), int(t.Scale)), nil }
	case *format.DateType:
		return func(dst, v []byte) ([]byte, error) { return rows.AppendDate(dst, int32(integer(v))), nil }
	case *format.TimeType:
		return timePrinter(t.Unit, rows.Time)
	case *format.TimestampType:
		if t.IsAdjustedToUTC {
			return timePrinter(t.Unit, rows.Instant)
		}
		return timePrinter(t.Unit, rows.Timestamp)
	case *format.IntType:
		if !t.IsSigned {
			return func(dst, v []byte) ([]byte, error) {
				return strconv.AppendUint(dst, uint64(integer(v))&(1<<(8*len(v))-1), 10), nil
			}
		}
	}
	return func(dst, v []byte) ([]byte, error) { return strconv.AppendInt(dst, integer(v), 10), nil }
}

func timePrinter(unit format.TimeUnit, kind rows.Kind) printer {
	if unit.Value == nil {
		fail("the unit of a time is not supported")
	}
	tick := unit.Value.Duration()
	return func(dst, v []byte) ([]byte, error) { return rows.AppendTicks(dst, integer(v), tick, kind) }
}

// printInt96 prints nanoseconds and a Julian day as an instant. It counts in microseconds that wrap around, as Spark does.
func printInt96(dst, v []byte) ([]byte, error) {
	const julian1970, microsPerDay = 2440588, 86400e6
	nanoseconds, days := integer(v[:8]), integer(v[8:])-julian1970
	t := time.UnixMicro(days*microsPerDay + nanoseconds/1000).Add(time.Duration(nanoseconds % 1000))
	return rows.AppendTime(dst, t, rows.Instant), nil
}

// printInterval prints months, days and milliseconds in ISO 8601.
func printInterval(dst, v []byte) ([]byte, error) {
	dst = append(dst, `"P`...)
	for i, letter := range []byte("MD") {
		if n := binary.LittleEndian.Uint32(v[4*i:]); n > 0 {
			dst = append(strconv.AppendUint(dst, uint64(n), 10), letter)
		}
	}
	clock := rows.AppendDuration(make([]byte, 0, 32), int64(binary.LittleEndian.Uint32(v[8:])), time.Millisecond)
	return append(dst, clock[len(`"P`):]...), nil
}

func printFloat16(dst, v []byte) ([]byte, error) {
	half := int(binary.LittleEndian.Uint16(v))
	exponent, fraction := half>>10&31, float64(half&1023)
	f := math.Ldexp(1024+fraction, exponent-25)
	switch {
	case exponent == 0:
		f = math.Ldexp(fraction, -24)
	case exponent == 31 && fraction == 0:
		f = math.Inf(1)
	case exponent == 31:
		f = math.NaN()
	}
	if half>>15 == 1 {
		f = -f
	}
	return rows.AppendFloat(dst, f, 64), nil
}
