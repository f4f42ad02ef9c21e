package avro

import (
	"encoding/binary"
	"math"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/rows"
)

var widths = map[string]int{"int": 32, "long": 64, "float": 32, "double": 64}

// `scalar` returns a decoder for the writer's logical type, which says what the bytes mean. If the writer has none, the reader's
// logical type is used.
func (d *decoder) scalar(w, r *node) decode {
	switch w.Type {
	case "null":
		return constant([]byte("null"))
	case "boolean":
		return func(dst []byte) ([]byte, error) {
			if b := d.take(1); len(b) == 1 && b[0] <= 1 {
				return strconv.AppendBool(dst, b[0] == 1), nil
			}
			return dst, errRange
		}
	case "int", "long":
		return d.integer(w, r)
	case "float", "double":
		size, bits := int64(widths[w.Type]/8), widths[r.Type]
		return func(dst []byte) ([]byte, error) {
			switch b := d.take(size); len(b) {
			case 4:
				return rows.AppendFloat(dst, float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), bits), nil
			case 8:
				return rows.AppendFloat(dst, math.Float64frombits(binary.LittleEndian.Uint64(b)), bits), nil
			}
			return dst, errShort
		}
	}
	if r.Type == "string" {
		return func(dst []byte) ([]byte, error) { return rows.AppendText(dst, d.take(d.long())) }
	}
	printBytes := bytesPrinter(w, r)
	if w.Type == "fixed" {
		return func(dst []byte) ([]byte, error) { return printBytes(dst, d.take(int64(w.Size))) }
	}
	return func(dst []byte) ([]byte, error) { return printBytes(dst, d.take(d.long())) }
}

func (d *decoder) integer(w, r *node) decode {
	t, isTime := temporalOf(w, r)
	narrow, isFloat, bits := w.Type == "int", r.Type == "float" || r.Type == "double", widths[r.Type]
	if !narrow && !isFloat && !isTime {
		return func(dst []byte) ([]byte, error) { return strconv.AppendInt(dst, d.long(), 10), nil }
	}
	printTime := t.Printer()
	return func(dst []byte) ([]byte, error) {
		switch n := d.long(); {
		case narrow && int64(int32(n)) != n:
			return dst, errRange
		case isFloat:
			return rows.AppendFloat(dst, float64(n), bits), nil
		case isTime:
			return printTime(dst, n)
		default:
			return strconv.AppendInt(dst, n, 10), nil
		}
	}
}

// temporalOf returns the writer's logical type for a time, or else the reader's.
func temporalOf(w, r *node) (rows.Temporal, bool) {
	if t, isTime := w.temporal(); isTime {
		return t, true
	}
	return r.temporal()
}

func bytesPrinter(w, r *node) rows.Transcoder {
	if w.LogicalType == "" {
		w = r
	}
	if w.isText {
		return rows.AppendText
	}
	decimal, uuid := w.isDecimal(), w.isUUID()
	return func(dst, b []byte) ([]byte, error) {
		switch {
		case decimal:
			return rows.AppendBinaryDecimal(dst, b, w.Scale)
		case uuid && len(b) == 16:
			return rows.AppendUUID(dst, [16]byte(b)), nil
		}
		return rows.AppendBytes(dst, b), nil
	}
}

func appendInt(dst []byte, n int) []byte { return binary.AppendVarint(dst, int64(n)) }
func appendBytes(dst, b []byte) []byte   { return append(appendInt(dst, len(b)), b...) }

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func appendFloat(dst []byte, f float64, bits int) []byte {
	if bits == 32 {
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(f)))
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f))
}

func (e *encoder) scalar(n *node) encode {
	switch bits := widths[n.Type]; n.Type {
	case "null":
		return func(dst []byte, v rows.Value) ([]byte, error) { return dst, v.Unexpected("null") }
	case "boolean":
		return func(dst []byte, v rows.Value) ([]byte, error) {
			b, err := e.Bool(v)
			return appendBool(dst, b), err
		}
	case "int", "long":
		t, isTime := n.temporal()
		return func(dst []byte, v rows.Value) (_ []byte, err error) {
			var i int64
			if isTime {
				i, err = t.Parse(e.Converter, v)
			} else {
				i, err = e.Int(v, bits)
			}
			return binary.AppendVarint(dst, i), err
		}
	case "float", "double":
		return func(dst []byte, v rows.Value) ([]byte, error) {
			f, err := e.Float(v, bits)
			return appendFloat(dst, f, bits), err
		}
	}
	return func(dst []byte, v rows.Value) ([]byte, error) {
		b, err := e.content(n, v)
		if n.Type != "fixed" {
			return appendBytes(dst, b), err
		}
		if err == nil && len(b) != n.Size {
			err = rows.Reject("expected %d bytes, got %d", n.Size, len(b))
		}
		return append(dst, b...), err
	}
}

// `content` returns the raw bytes of a value whose Avro type is string, bytes or fixed.
func (e *encoder) content(n *node, v rows.Value) ([]byte, error) {
	switch {
	case n.Type == "string" && n.LogicalType == "uuid":
		id, err := e.UUID(v)
		e.scratch = rows.AppendUUID(e.scratch[:0], id)
		return e.scratch[1 : len(e.scratch)-1], err
	case n.Type == "string":
		return e.Chars(v, 0)
	case n.isUUID():
		id, err := e.UUID(v)
		e.scratch = append(e.scratch[:0], id[:]...)
		return e.scratch, err
	case n.isDecimal() && max(n.Size, n.Scale) > rows.MaxDigits:
		return nil, rows.Mismatched("the schema has a decimal of more than %d digits", rows.MaxDigits)
	case n.isDecimal():
		number, err := e.Decimal(v, n.Precision, n.Scale)
		if err == nil {
			e.scratch = number.AppendBinary(e.scratch[:0], n.Size)
		}
		return e.scratch, err
	}
	return e.Bytes(v, 0)
}
