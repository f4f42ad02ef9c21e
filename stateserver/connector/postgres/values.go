package postgres

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// An encoder appends PostgreSQL's text form of a value that is not null.
type encoder func(dst []byte, v rows.Value) ([]byte, error)

// modifierOffset is added to the length or precision in the modifier of a text or numeric type.
const modifierOffset = 4

// `canonical` reports whether any two values of the column that the database considers equal have the same text form.
func (c column) canonical() bool {
	if c.array {
		return false
	}
	switch c.oid {
	case pgtype.TextOID, pgtype.VarcharOID, pgtype.ByteaOID:
		return c.collation == ""
	case pgtype.Float4OID, pgtype.Float8OID, pgtype.NumericOID:
		return false
	}
	_, ok := kinds[c.oid]
	return ok
}

// dialect says how to read values whose form depends on where they come from.
type dialect struct {
	// parseJSON and intervals hold the properties parse-json-text and interval-numbers.
	parseJSON, intervals string
	// ofChange is set for rows from change events, whose values are in Debezium's forms.
	ofChange bool
}

func (c column) encoder(conv *rows.Converter, d dialect) encoder {
	e := c.scalarEncoder(conv, d)
	if c.array {
		return c.arrayEncoder(conv, e)
	}
	return e
}

func (c column) scalarEncoder(conv *rows.Converter, d dialect) encoder {
	if kind, ok := kinds[c.oid]; ok {
		return parsingEncoder(conv, typeOf(kind, c.modifier))
	}
	text := textEncoder(conv, 0)
	switch c.oid {
	case pgtype.JSONOID, pgtype.JSONBOID:
		return jsonEncoder(conv, d)
	case pgtype.ByteaOID:
		return bytesEncoder(conv, d)
	case pgtype.TextOID, pgtype.VarcharOID, pgtype.BPCharOID:
		return textEncoder(conv, max(c.modifier-modifierOffset, 0))
	case pgtype.NameOID:
		return limitedEncoder(text, pgsession.NameBytes)
	case pgtype.QCharOID:
		return limitedEncoder(text, 1)
	case pgtype.IntervalOID:
		return intervalEncoder(conv, text, d)
	case pgtype.BitOID, pgtype.VarbitOID:
		return bitEncoder(text)
	case pgtype.PointOID, pgtype.LineOID, pgtype.CircleOID, pgtype.LsegOID, pgtype.BoxOID, pgtype.PathOID, pgtype.PolygonOID:
		return shapeEncoder(c.oid, text)
	}
	if c.composite != nil && c.composite.generated == nil {
		return c.composite.encoder(conv, d, text)
	}
	if c.typeName == "hstore" {
		return hstoreEncoder(conv, text)
	}
	return text // the server parses all other types
}

func textEncoder(conv *rows.Converter, limit int) encoder {
	return func(dst []byte, v rows.Value) ([]byte, error) {
		text, err := conv.Chars(v, limit)
		if bytes.IndexByte(text, 0) >= 0 {
			err = rows.Reject("PostgreSQL cannot store the character U+0000 in text")
		}
		return append(dst, text...), err
	}
}

// limitedEncoder returns an encoder that rejects text longer than `limit` bytes. It is for the types whose values the server would
// silently truncate.
func limitedEncoder(text encoder, limit int) encoder {
	return func(dst []byte, v rows.Value) ([]byte, error) {
		out, err := text(dst, v)
		if err == nil && len(out)-len(dst) > limit {
			err = rows.Reject("the text is longer than %d bytes", limit)
		}
		return out, err
	}
}

// bitEncoder extends the text encoder to accept a boolean, which is Debezium's form of a single bit.
func bitEncoder(text encoder) encoder {
	return func(dst []byte, v rows.Value) ([]byte, error) {
		switch v[0] {
		case 't':
			return append(dst, '1'), nil
		case 'f':
			return append(dst, '0'), nil
		}
		if bytes.HasSuffix(v, []byte(`="`)) {
			return dst, rows.Reject("expected binary digits, got base64; if it comes from Debezium, set the source's debezium.text-forms to true")
		}
		return text(dst, v)
	}
}

// bytesEncoder returns an encoder that accepts bytes in the encoding that rows use, as well as in PostgreSQL's hexadecimal
// notation.
func bytesEncoder(conv *rows.Converter, d dialect) encoder {
	if d.ofChange && conv.TextAsBytes == rows.AsAuto { // a change event has its bytes in base64
		conv = &rows.Converter{TextAsBytes: "base64"}
	}
	return func(dst []byte, v rows.Value) ([]byte, error) {
		b, err := conv.Bytes(v, 0)
		if digits, isHex := bytes.CutPrefix(v.Unquoted(), []byte(`\\x`)); isHex && conv.TextAsBytes != rows.AsUTF8 {
			if b, err = hex.AppendDecode(nil, digits); err != nil {
				err = v.Unexpected("pairs of hexadecimal digits")
			}
		}
		return hex.AppendEncode(append(dst, `\x`...), b), err
	}
}

// documentIn returns the JSON that a string holds, or nil.
func documentIn(conv *rows.Converter, v rows.Value) []byte {
	if !v.IsText() {
		return nil
	}
	text, err := conv.Chars(v, 0)
	if err != nil || !json.Valid(text) {
		return nil
	}
	return text
}

// `opened` returns the object or array that a string holds, if the string begins with the given bracket. It returns any other value
// unchanged.
func opened(conv *rows.Converter, v rows.Value, bracket byte) rows.Value {
	if text := bytes.TrimSpace(documentIn(conv, v)); len(text) > 0 && text[0] == bracket {
		return bytes.Clone(text) // the converter's buffer is needed for the members
	}
	return v
}

func jsonEncoder(conv *rows.Converter, d dialect) encoder {
	scalars := d.parseJSON == "always" || d.ofChange
	return func(dst []byte, v rows.Value) ([]byte, error) {
		if d.parseJSON != "never" {
			if text := documentIn(conv, v); text != nil && (scalars || bytes.ContainsAny(bytes.TrimSpace(text)[:1], "{[")) {
				return append(dst, text...), nil
			}
		}
		return rows.AppendUnmarked(dst, v), conv.Check(v)
	}
}

// hstoreEncoder extends the text encoder to accept an object, or a string that holds an object. The latter is Debezium's default.
func hstoreEncoder(conv *rows.Converter, text encoder) encoder {
	quoted := quotedEncoder(text)
	return func(dst []byte, v rows.Value) (_ []byte, err error) {
		if v = opened(conv, v, '{'); v[0] != '{' {
			return text(dst, v)
		}
		s, separator := rows.Fields(v), ""
		for ; err == nil && s.Next(); separator = "," {
			if dst, err = quoted(append(dst, separator...), s.Key); err == nil {
				dst, err = quoted(append(dst, "=>"...), s.Value)
			}
		}
		return dst, cmp.Or(err, s.Err, conv.Check(v))
	}
}

// `encoder` returns the encoder for a composite type. It accepts an object as well as text. An absent attribute is null.
func (t *table) encoder(conv *rows.Converter, d dialect, text encoder) encoder {
	binder := conv.NewBinder(t.names())
	binder.Alias = t.find
	attributes := lists.Map(t.columns, func(c column) encoder { return quotedEncoder(c.encoder(conv, d)) })
	return func(dst []byte, v rows.Value) ([]byte, error) {
		if v[0] != '{' {
			return text(dst, v)
		}
		values, err := binder.Bind(v)
		dst = append(dst, '(')
		for i, value := range values {
			if !value.IsNull() {
				if dst, err = attributes[i](dst, value); err != nil {
					return dst, rows.InColumn(t.columns[i].name, err)
				}
			}
			dst = append(dst, ',')
		}
		return rows.Close(dst, ')'), err
	}
}

// quotedEncoder writes a member of an array, an hstore or a composite type. It also accepts null.
func quotedEncoder(member encoder) encoder {
	var text []byte
	return func(dst []byte, v rows.Value) (_ []byte, err error) {
		if v.IsNull() {
			return append(dst, "NULL"...), nil
		}
		text, err = member(text[:0], v)
		return append(appendEscaped(append(dst, '"'), text, &arrayEscapes), '"'), err
	}
}

// arrayEncoder returns an encoder that accepts an array, a string that holds an array, or a PostgreSQL array literal. An inner
// array is another dimension, unless the elements are JSON.
func (c column) arrayEncoder(conv *rows.Converter, element encoder) encoder {
	nests, delimiter := c.oid != pgtype.JSONOID && c.oid != pgtype.JSONBOID, ","
	if c.oid == pgtype.BoxOID {
		delimiter = ";"
	}
	quoted, literal := quotedEncoder(element), textEncoder(conv, 0)
	var array encoder
	array = func(dst []byte, v rows.Value) (_ []byte, err error) {
		dst = append(dst, '{')
		s, separator := rows.Elements(v), ""
		for ; err == nil && s.Next(); separator = delimiter {
			dst = append(dst, separator...)
			if nests && s.Value[0] == '[' {
				dst, err = array(dst, s.Value)
			} else {
				dst, err = quoted(dst, s.Value)
			}
		}
		return append(dst, '}'), cmp.Or(err, s.Err)
	}
	return func(dst []byte, v rows.Value) ([]byte, error) {
		if v = opened(conv, v, '['); v.IsText() && bytes.HasSuffix(v, []byte(`}"`)) {
			return literal(dst, v)
		}
		return array(dst, v)
	}
}

// These tables map each byte that needs escaping to the character that follows the backslash.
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
