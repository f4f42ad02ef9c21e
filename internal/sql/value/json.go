package value

import (
	"encoding/base64"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// ParseJSON reads one JSON value of a connector's row. Empty input is NULL. The result does not refer to `raw`.
func ParseJSON(s *Session, t *planv1.Type, raw []byte) (Value, error) {
	text := trim(unsafe.String(unsafe.SliceData(raw), len(raw)))
	if text == "" || text == "null" {
		return Value{}, nil
	}
	return behaviourOf(t.Kind).fromJSON(s, t, text)
}

// contentOf returns the content of a string of JSON. Any other JSON is returned as it is.
func contentOf(raw string) (string, error) {
	if raw[0] == '"' {
		return unquote(raw)
	}
	return raw, nil
}

// unquoting returns a parser that takes its text with or without quotes.
func unquoting(parse parser) parser {
	return func(s *Session, t *planv1.Type, raw string) (Value, error) {
		text, err := contentOf(raw)
		if err != nil {
			return Value{}, err
		}
		return parse(s, t, text)
	}
}

func parseCopy(s *Session, t *planv1.Type, text string) (Value, error) {
	return Parse(s, t, strings.Clone(text))
}

var textFromJSON = unquoting(parseCopy)

func bytesFromJSON(_ *Session, _ *planv1.Type, raw string) (Value, error) {
	text, err := contentOf(raw)
	if err != nil {
		return Value{}, err
	}
	decoded, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || raw[0] != '"' {
		return Value{}, Errorf(CodeSyntax, "a bytea must be a string in base64, got %s", Quote(text))
	}
	return Text(string(decoded)), nil
}

func timeFromJSON(s *Session, t *planv1.Type, raw string) (Value, error) {
	if raw[0] != '"' {
		return Value{}, Errorf(CodeDatetimeFormat, "a %s must be a string, got %s; read a number as bigint, and convert it with to_timestamp", KindName(t.Kind), Quote(raw))
	}
	return unquoting(Parse)(s, t, raw)
}

// parseWholeNumber also reads 1.0 and 1e3, which JSON does not tell from integers.
func parseWholeNumber(_ *Session, t *planv1.Type, text string) (Value, error) {
	v, err := parseInt(t.Kind, text)
	if err == nil {
		return v, nil
	}
	if number, failure := ParseNumeric(text); failure == nil {
		if n, ok := number.Rounded(); ok && FitsInt(t.Kind, n) && CompareNumerics(number, Numeric(n, 0)) == 0 {
			return Int(n), nil
		}
	}
	return Value{}, err
}

// AppendJSON appends a value, or NULL, in the form that it has in a connector's row.
func AppendJSON(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	if v.IsNull() {
		return append(dst, "null"...)
	}
	return behaviourOf(t.Kind).toJSON(dst, s, t, v)
}

// inQuotes appends a value whose text needs no escapes.
func inQuotes(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	return append(AppendText(append(dst, '"'), s, t, v), '"')
}

func textToJSON(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return AppendQuoted(dst, v.s)
}

func boolToJSON(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return strconv.AppendBool(dst, v.Bool())
}

func timestampToJSON(dst []byte, _ *Session, t *planv1.Type, v Value) []byte {
	return append(appendMoment(append(dst, '"'), t.Kind, v.n, UTC, 'T'), '"')
}

func intervalToJSON(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return append(appendISOInterval(append(dst, '"'), v.Interval()), '"')
}

func bytesToJSON(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return append(appendMarkedBytes(append(dst, '"'), v.s), '"')
}

func floatToJSON(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	if math.Abs(v.Float()) <= math.MaxFloat64 {
		return printFloat(dst, s, t, v)
	}
	return inQuotes(dst, s, t, v)
}

// appendMarkedBytes appends base64 with an escaped first character, by which sinks tell bytes from text.
func appendMarkedBytes(dst []byte, octets string) []byte {
	if octets == "" {
		return dst
	}
	dst = append(dst, `\u000`...)
	first := len(dst)
	dst = base64.StdEncoding.AppendEncode(dst, []byte(octets))
	dst[first-1], dst[first] = hexDigits[dst[first]>>4], hexDigits[dst[first]&15]
	return dst
}

// Each of the escapedBytes is written as a backslash and the same place of escapeLetters.
const (
	escapedBytes  = "\"\\\b\f\n\r\t/"
	escapeLetters = `"\bfnrt/`
)

// AppendQuoted appends a text as a string of JSON, with the escapes that PostgreSQL writes.
func AppendQuoted(dst []byte, text string) []byte {
	dst = append(dst, '"')
	for c := (cursor{text}); ; c.rest = c.rest[1:] {
		dst = append(dst, c.take(func(b byte) bool { return b >= ' ' && b != '"' && b != '\\' })...)
		if c.rest == "" {
			return append(dst, '"')
		}
		if i := strings.IndexByte(escapedBytes, c.peek()); i >= 0 {
			dst = append(dst, '\\', escapeLetters[i])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[c.peek()>>4], hexDigits[c.peek()&15])
		}
	}
}

// unquote returns the content of a string of JSON. Without escapes that is a substring.
func unquote(quoted string) (string, error) {
	if len(quoted) < 2 || quoted[len(quoted)-1] != '"' {
		return "", errJSONSyntax
	}
	c := cursor{quoted[1 : len(quoted)-1]}
	if strings.IndexByte(c.rest, '\\') < 0 {
		return c.rest, nil
	}
	var text strings.Builder
	text.Grow(len(c.rest))
	for {
		text.WriteString(c.take(func(b byte) bool { return b != '\\' }))
		if c.rest == "" {
			return text.String(), nil
		}
		r, ok := c.escape()
		if ok && utf16.IsSurrogate(r) {
			low, paired := c.escape()
			r = utf16.DecodeRune(r, low)
			ok = paired && r != utf8.RuneError
		}
		if !ok {
			return "", errJSONSyntax
		}
		if r == 0 {
			return "", Errorf("22P05", `unsupported Unicode escape sequence: \u0000 cannot be converted to text`)
		}
		text.WriteRune(r)
	}
}

func (c *cursor) escape() (rune, bool) {
	if !c.skip('\\') {
		return 0, false
	}
	if c.skip('u') {
		high, highOK := c.octet()
		low, lowOK := c.octet()
		return rune(high)<<8 | rune(low), highOK && lowOK
	}
	i := strings.IndexByte(escapeLetters, c.peek())
	if i < 0 {
		return 0, false
	}
	c.rest = c.rest[1:]
	return rune(escapedBytes[i]), true
}
