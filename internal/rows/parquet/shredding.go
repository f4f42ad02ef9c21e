package parquet

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// shredder adds the entries of one value to the columns. The first entry of each column gets the given repetition level.
type shredder func(v rows.Value, repetition byte) error

// `level` is a place in the schema.
type level struct {
	path              []string
	defined, repeated byte
}

// `add` appends an element to the schema. The pointer is valid until the next call.
func (w *writer) add(l level, name string, repetition format.FieldRepetitionType) (*format.SchemaElement, level) {
	l.path = append(slices.Clip(l.path), name)
	if repetition != format.Required {
		l.defined++
	}
	if repetition == format.Repeated {
		l.repeated++
	}
	w.metadata.Schema = append(w.metadata.Schema, format.SchemaElement{Name: name, RepetitionType: some(repetition)})
	return &w.metadata.Schema[len(w.metadata.Schema)-1], l
}

// annotate sets the logical type, and the converted type for old readers if there is one.
func annotate(e *format.SchemaElement, logical format.LogicalTypeValue) {
	e.LogicalType.Value = logical
	for converted, meaning := range convertedTypes {
		if reflect.DeepEqual(meaning, logical) {
			e.ConvertedType = some(converted)
		}
	}
}

func (w *writer) object(l level, columns rows.Columns, omit []string) shredder {
	binder, fields := w.converter.NewBinder(append(columns.Names(), omit...)), make([]shredder, len(columns))
	for i, c := range columns {
		fields[i] = w.field(l, c.Name, c.Type)
	}
	return func(v rows.Value, repetition byte) error {
		values, err := binder.Bind(v)
		if err != nil {
			return err
		}
		for i, field := range fields {
			if err := field(values[i], repetition); err != nil {
				return rows.InColumn(columns[i].Name, err)
			}
		}
		return nil
	}
}

func (w *writer) field(parent level, name string, t rows.Type) shredder {
	repetition, first := format.Optional, len(w.columns)
	if t.NotNull {
		repetition = format.Required
	}
	var present shredder
	switch e, l := w.add(parent, name, repetition); t.Kind {
	case rows.Row:
		e.NumChildren = some(int32(len(t.Fields)))
		present = w.object(l, t.Fields, nil)
	case rows.Array:
		present = w.list(e, l, &t)
	case rows.Map:
		present = w.entries(e, l, &t)
	default:
		present = w.leaf(e, l, &t)
	}
	columns := w.columns[first:]
	return func(v rows.Value, repetition byte) error {
		if !v.IsNull() {
			return present(v, repetition)
		}
		if t.NotNull {
			return rows.ErrNull
		}
		addAbsent(columns, parent.defined, repetition)
		return nil
	}
}

func addAbsent(columns []*columnWriter, definition, repetition byte) {
	for _, c := range columns {
		c.addLevels(definition, repetition)
	}
}

func (w *writer) list(e *format.SchemaElement, l level, t *rows.Type) shredder {
	annotate(e, &format.ListType{})
	e.NumChildren = some[int32](1)
	e, inner := w.add(l, "list", format.Repeated)
	e.NumChildren = some[int32](1)
	first := len(w.columns)
	element := w.field(inner, "element", *t.Elem)
	return repeat(inner, w.columns[first:], rows.Elements, func(rows.Value, byte) error { return nil }, element)
}

func (w *writer) entries(e *format.SchemaElement, l level, t *rows.Type) shredder {
	annotate(e, &format.MapType{})
	e.NumChildren = some[int32](1)
	e, inner := w.add(l, "key_value", format.Repeated)
	e.NumChildren = some[int32](2)
	first, keyType := len(w.columns), *t.Key
	keyType.NotNull = true
	key, value := w.field(inner, "key", keyType), w.field(inner, "value", *t.Elem)
	entries := repeat(inner, w.columns[first:], rows.Fields, key, value)
	// Normalize the map's keys, because keys that differ in the row may become equal when converted to the key type, and readers
	// refuse a file with duplicate keys.
	normalize := w.converter.Normalizer(&rows.Type{Kind: rows.Map, Key: t.Key, Elem: &rows.Type{}})
	var normal []byte
	return func(v rows.Value, repetition byte) (err error) {
		if normal, err = normalize(normal[:0], v); err != nil {
			return err
		}
		return entries(normal, repetition)
	}
}

func repeat(l level, columns []*columnWriter, scan func([]byte) rows.Scanner, key, value shredder) shredder {
	return func(v rows.Value, repetition byte) error {
		s := scan(v)
		for ; s.Next(); repetition = l.repeated {
			if err := key(s.Key, repetition); err != nil {
				return err
			}
			if err := value(s.Value, repetition); err != nil {
				return err
			}
		}
		if s.Value == nil {
			addAbsent(columns, l.defined-1, repetition)
		}
		return s.Err
	}
}

func (w *writer) leaf(e *format.SchemaElement, l level, t *rows.Type) shredder {
	if t.Kind == rows.Decimal && t.Precision == 0 {
		w.invalid = fmt.Errorf("column %s: Parquet needs the precision and scale of a decimal, as in DECIMAL(12, 2)", strings.Join(l.path, "."))
	}
	describe(e, t)
	c := &columnWriter{level: l, physical: e.Type.V, size: valueSize(e), signed: t.Kind == rows.Decimal, codec: w.Compression}
	w.columns = append(w.columns, c)
	w.metadata.ColumnOrders = append(w.metadata.ColumnOrders, format.ColumnOrder{Value: &format.TypeDefinedOrder{}})
	return func(v rows.Value, repetition byte) (err error) {
		c.addLevels(c.defined, repetition)
		c.values, err = appendPlain(c.values, w.converter, v, t, c.size)
		return err
	}
}

var physicalTypes = map[rows.Kind]format.Type{
	rows.Boolean: format.Boolean, rows.TinyInt: format.Int32, rows.SmallInt: format.Int32, rows.Int: format.Int32,
	rows.BigInt: format.Int64, rows.Float: format.Float, rows.Double: format.Double, rows.Decimal: format.Int64,
	rows.String: format.ByteArray, rows.Bytes: format.ByteArray, rows.JSON: format.ByteArray, rows.UUID: format.FixedLenByteArray,
	rows.Date: format.Int32, rows.Time: format.Int64, rows.Timestamp: format.Int64, rows.Instant: format.Int64,
}

// `units` maps each time precision to its unit.
var units = [...]format.TimeUnit{millis, millis, millis, millis, micros, micros, micros, nanos, nanos, nanos}

// `describe` sets the physical and logical type of a leaf.
func describe(e *format.SchemaElement, t *rows.Type) {
	e.Type = some(physicalTypes[t.Kind])
	switch t.Kind {
	case rows.TinyInt, rows.SmallInt:
		annotate(e, &format.IntType{BitWidth: int8(t.Kind.Bits()), IsSigned: true})
	case rows.String:
		annotate(e, &format.StringType{})
	case rows.JSON:
		annotate(e, &format.JsonType{})
	case rows.UUID:
		annotate(e, &format.UUIDType{})
		e.TypeLength = some[int32](16)
	case rows.Date:
		annotate(e, &format.DateType{})
	case rows.Time:
		annotate(e, &format.TimeType{Unit: units[t.Precision]})
		if t.Precision <= 3 {
			e.Type.V = format.Int32
		}
	case rows.Timestamp, rows.Instant:
		annotate(e, &format.TimestampType{IsAdjustedToUTC: t.Kind == rows.Instant, Unit: units[t.Precision]})
	case rows.Decimal:
		e.ConvertedType, e.Precision, e.Scale = some(deprecated.Decimal), some(int32(t.Precision)), some(int32(t.Scale))
		annotate(e, &format.DecimalType{Precision: e.Precision.V, Scale: e.Scale.V})
		if t.Precision <= 9 {
			e.Type.V = format.Int32
		} else if t.Precision > 18 {
			e.Type.V, e.TypeLength = format.FixedLenByteArray, some(int32(math.Ceil((float64(t.Precision)*math.Log2(10)+1)/8)))
		}
	}
}

// appendPlain appends a value of the given size in the PLAIN encoding, but a boolean as one byte.
func appendPlain(dst []byte, c *rows.Converter, v rows.Value, t *rows.Type, size int) ([]byte, error) {
	switch t.Kind {
	case rows.String:
		text, err := c.Chars(v, t.Precision)
		return appendPrefixed(dst, text), err
	case rows.Bytes:
		b, err := c.Bytes(v, t.Precision)
		return appendPrefixed(dst, b), err
	case rows.JSON:
		start := len(dst)
		dst = rows.AppendUnmarked(appendPrefixed(dst, nil), v)
		binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
		return dst, c.Check(v)
	case rows.UUID:
		id, err := c.UUID(v)
		return append(dst, id[:]...), err
	case rows.Decimal:
		n, err := c.Decimal(v, t.Precision, t.Scale)
		if err == nil && size > 8 {
			return n.AppendBinary(dst, size), nil
		}
		return appendFixed(dst, n.Unscaled(), min(size, 8)), err
	}
	n, err := fixedBits(c, v, t)
	return appendFixed(dst, n, size), err
}

func fixedBits(c *rows.Converter, v rows.Value, t *rows.Type) (int64, error) {
	switch t.Kind {
	case rows.Boolean:
		if b, err := c.Bool(v); !b {
			return 0, err
		}
		return 1, nil
	case rows.Float:
		f, err := c.Float(v, 32)
		return int64(math.Float32bits(float32(f))), err
	case rows.Double:
		f, err := c.Float(v, 64)
		return int64(math.Float64bits(f)), err
	case rows.Date:
		days, err := c.Date(v)
		return int64(days), err
	case rows.Time, rows.Timestamp, rows.Instant:
		return c.Ticks(v, t, units[t.Precision].Value.Duration())
	}
	return c.Int(v, t.Kind.Bits())
}

func appendFixed(dst []byte, n int64, size int) []byte {
	return binary.LittleEndian.AppendUint64(dst, uint64(n))[:len(dst)+size]
}

func appendPrefixed(dst, b []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(b))), b...)
}
