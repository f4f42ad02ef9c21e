package postgres

import (
	"bytes"
	"cmp"
	"encoding/hex"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// An encoder appends PostgreSQL's text form of a value that is not null.
type encoder func(dst []byte, v rows.Value) ([]byte, error)

// modifierOffset is added to the length or precision in the modifier of a text or numeric type.
const modifierOffset = 4

var kinds = map[int]rows.Kind{
	pgtype.BoolOID: rows.Boolean, pgtype.Int2OID: rows.SmallInt, pgtype.Int4OID: rows.Int, pgtype.Int8OID: rows.BigInt,
	pgtype.Float4OID: rows.Float, pgtype.Float8OID: rows.Double, pgtype.NumericOID: rows.Decimal, pgtype.UUIDOID: rows.UUID,
	pgtype.DateOID: rows.Date, pgtype.TimeOID: rows.Time, pgtype.TimestampOID: rows.Timestamp, pgtype.TimestamptzOID: rows.Instant,
}

// canonical reports whether values of the column that the database takes as equal always have the same text form.
func (c column) canonical() bool {
	switch c.oid {
	case pgtype.TextOID, pgtype.VarcharOID, pgtype.ByteaOID:
		return c.collation == ""
	case pgtype.Float4OID, pgtype.Float8OID, pgtype.NumericOID:
		return false
	}
	_, ok := kinds[c.oid]
	return ok
}

func (c column) encoder(conv *rows.Converter) encoder {
	e := c.scalarEncoder(conv)
	if c.array {
		return arrayEncoder(e, c.oid != pgtype.JSONOID && c.oid != pgtype.JSONBOID)
	}
	return e
}

func (c column) scalarEncoder(conv *rows.Converter) encoder {
	if kind, ok := kinds[c.oid]; ok {
		t := typeOf(kind, c.modifier)
		return func(dst []byte, v rows.Value) ([]byte, error) {
			if text := v.Unquoted(); rows.IsCanonical(text, &t) {
				return append(dst, text...), nil
			}
			out, err := conv.AppendScalar(dst, v, &t)
			if err == nil && out[len(dst)] == '"' { // these strings have no escapes
				out = append(out[:len(dst)], out[len(dst)+1:len(out)-1]...)
			}
			return out, err
		}
	}
	switch c.oid {
	case pgtype.JSONOID, pgtype.JSONBOID:
		return func(dst []byte, v rows.Value) ([]byte, error) { return append(dst, v...), conv.Check(v) }
	case pgtype.ByteaOID:
		return func(dst []byte, v rows.Value) ([]byte, error) {
			b, err := conv.Bytes(v, 0)
			return hex.AppendEncode(append(dst, `\x`...), b), err
		}
	case pgtype.TextOID, pgtype.VarcharOID, pgtype.BPCharOID:
		return textEncoder(conv, max(c.modifier-modifierOffset, 0))
	}
	return textEncoder(conv, 0) // the server parses all other types
}

func typeOf(kind rows.Kind, modifier int) rows.Type {
	const maxScale, microseconds = 1000, 6
	t := rows.Type{Kind: kind}
	switch kind {
	case rows.Decimal:
		// The server rounds to a negative scale, or one above the precision, by itself.
		if precision, scale := (modifier-modifierOffset)>>16, (modifier-modifierOffset)&0xffff; modifier >= 0 && scale <= min(precision, maxScale) {
			t.Precision, t.Scale = precision, scale
		}
	case rows.Time, rows.Timestamp, rows.Instant:
		if t.Precision = modifier; modifier < 0 {
			t.Precision = microseconds
		}
	}
	return t
}

func textEncoder(conv *rows.Converter, limit int) encoder {
	return func(dst []byte, v rows.Value) ([]byte, error) {
		text, err := conv.Text(v, limit)
		if bytes.IndexByte(text, 0) >= 0 {
			err = rows.Reject("PostgreSQL cannot store the character U+0000 in text")
		}
		return append(dst, text...), err
	}
}

// arrayEncoder writes array literals. If nests is set, an inner array is another dimension and not an element.
func arrayEncoder(element encoder, nests bool) (array encoder) {
	var text []byte
	return func(dst []byte, v rows.Value) (_ []byte, err error) {
		if v[0] != '[' {
			return dst, v.Unexpected("an array")
		}
		dst = append(dst, '{')
		s := rows.Elements(v)
		for err == nil && s.Next() {
			switch {
			case s.Value.IsNull():
				dst = append(dst, "NULL"...)
			case nests && s.Value[0] == '[':
				dst, err = array(dst, s.Value)
			default:
				text, err = element(text[:0], s.Value)
				dst = append(appendEscaped(append(dst, '"'), text, &arrayEscapes), '"')
			}
			dst = append(dst, ',')
		}
		return rows.Close(dst, '}'), cmp.Or(err, s.Err)
	}
}

// These tables give the character that follows a backslash in place of a byte.
var (
	arrayEscapes = [256]byte{'"': '"', '\\': '\\'}
	copyEscapes  = [256]byte{'\t': 't', '\n': 'n', '\r': 'r', '\\': '\\'}
)

func needsEscapes(text []byte, escapes *[256]byte) bool {
	for b, e := range escapes {
		if e != 0 && bytes.IndexByte(text, byte(b)) >= 0 {
			return true
		}
	}
	return false
}

func appendEscaped(dst, text []byte, escapes *[256]byte) []byte {
	start := 0
	for i, b := range text {
		if e := escapes[b]; e != 0 {
			dst, start = append(append(dst, text[start:i]...), '\\', e), i+1
		}
	}
	return append(dst, text[start:]...)
}
