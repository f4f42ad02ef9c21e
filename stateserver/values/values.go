// Package values converts state keys and values to and from text, according to the types of docs/internals/protocol.md (5.9) and the stored
// form of windows and joins (16.2). The console, the command line and REST all read state through this package's [Decoder].
package values

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// These are the declared types. "proto:<full name>" is shown as Bytes, because the message's schema is unknown here.
const (
	Bytes   = "bytes"
	String  = "string"
	Int64   = "int64"
	Float64 = "float64"
	Bool    = "bool"
	JSON    = "json"
)

const protoPrefix = "proto:"

// Known reports whether the type can be given with --key-type.
func Known(typ string) bool {
	switch typ {
	case Bytes, String, Int64, Float64, Bool, JSON:
		return true
	}
	return false
}

// Encode parses `text` as a value of type typ. Bytes are written as hexadecimal digits.
func Encode(typ, text string) ([]byte, error) {
	switch typ {
	case Bytes:
		b, err := hex.DecodeString(strings.TrimPrefix(text, "0x"))
		if err != nil {
			return nil, fmt.Errorf("%q is not hexadecimal: %w", text, err)
		}
		return b, nil
	case String:
		return []byte(text), nil
	case Int64:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%q is not an int64", text)
		}
		return binary.LittleEndian.AppendUint64(nil, uint64(n)), nil
	case Float64:
		f, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return nil, fmt.Errorf("%q is not a float64", text)
		}
		return binary.LittleEndian.AppendUint64(nil, math.Float64bits(f)), nil
	case Bool:
		return encodeBool(text)
	case JSON:
		if !json.Valid([]byte(text)) {
			return nil, fmt.Errorf("%q is not valid JSON", text)
		}
		return []byte(text), nil
	}
	return nil, fmt.Errorf("unknown type %q", typ)
}

func encodeBool(text string) ([]byte, error) {
	b, err := strconv.ParseBool(text)
	if err != nil {
		return nil, fmt.Errorf("%q is neither true nor false", text)
	}
	if b {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}

// Decode decodes `raw` as a value of type typ, into a string, int64, float64 or NotFinite, bool, json.RawMessage, or Hex for bytes
// and messages. Bytes that do not fit the type are an error.
func Decode(typ string, raw []byte) (any, error) {
	switch typ {
	case String:
		if !utf8.Valid(raw) {
			return nil, misfit(typ, raw)
		}
		return string(raw), nil
	case Int64, Float64:
		if len(raw) != 8 {
			return nil, misfit(typ, raw)
		}
		bits := binary.LittleEndian.Uint64(raw)
		if typ == Int64 {
			return int64(bits), nil
		}
		f := math.Float64frombits(bits)
		if math.IsNaN(f) || math.IsInf(f, 0) {
			return NotFinite(Text(f)), nil
		}
		return f, nil
	case Bool:
		if len(raw) != 1 || raw[0] > 1 {
			return nil, misfit(typ, raw)
		}
		return raw[0] == 1, nil
	case JSON:
		if !json.Valid(raw) {
			return nil, misfit(typ, raw)
		}
		return json.RawMessage(raw), nil
	case Bytes:
		return hexOf(raw), nil
	}
	if strings.HasPrefix(typ, protoPrefix) {
		return hexOf(raw), nil
	}
	return nil, fmt.Errorf("unknown type %q", typ)
}

func misfit(typ string, raw []byte) error {
	return fmt.Errorf("%d bytes are not a valid %s", len(raw), typ)
}

// NotFinite is NaN, +Inf or -Inf. JSON has no such numbers, so a NotFinite is encoded as a string.
type NotFinite string

// Hex holds bytes as hexadecimal digits.
type Hex string

func hexOf(raw []byte) Hex { return Hex(hex.EncodeToString(raw)) }

// pythonScalar matches the objects in which Python stores decimals, times and UUIDs. It cannot match within a JSON string, because
// quotes are escaped there.
var pythonScalar = regexp.MustCompile(`\{"\$(?:Decimal":"(-?(?:0|[1-9]\d*)(?:\.\d+)?)"|(?:datetime|date|time|UUID)":("[^"\\]*"))\}`)

// plainJSON replaces the objects that pythonScalar matches with numbers and strings.
func plainJSON(text json.RawMessage) json.RawMessage {
	return pythonScalar.ReplaceAll(bytes.TrimSpace(text), []byte("$1$2"))
}

// A `decimal` is encoded as a string in JSON, but is printed without quotes in text.
type decimal string

// exactValue turns each object that matches pythonScalar into a string, as is done in rows. Otherwise readers of JSON would round a
// number and drop its trailing zeros.
func exactValue(text json.RawMessage) any {
	text = bytes.TrimSpace(text)
	if m := pythonScalar.FindSubmatch(text); m != nil && len(m[0]) == len(text) && m[1] != nil {
		return decimal(m[1])
	}
	return json.RawMessage(pythonScalar.ReplaceAllFunc(text, func(object []byte) []byte { return object[bytes.IndexByte(object, ':')+1 : len(object)-1] }))
}

// Text formats a decoded value for a table cell. A string is quoted only if it is not printable.
func Text(v any) string {
	switch v := v.(type) {
	case string:
		if Printable(v) {
			return v
		}
		return strconv.Quote(v)
	case float64:
		return strconv.FormatFloat(v, 'g', -1, 64)
	case json.RawMessage:
		return string(plainJSON(v))
	default:
		return fmt.Sprint(v)
	}
}

// Printable reports whether s can be shown in a table as it is.
func Printable(s string) bool {
	for _, r := range s {
		if !unicode.IsPrint(r) {
			return false
		}
	}
	return utf8.ValidString(s)
}
