package value

import (
	"encoding/hex"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Parse is the input function of a type, and applies the type's modifier. The value may refer to `text`.
func Parse(s *Session, t *planv1.Type, text string) (Value, error) {
	v, err := behaviourOf(t.Kind).parse(s, t, text)
	if err != nil || t.Modifier == nil {
		return v, err
	}
	return Fit(t, v, false)
}

func parseInteger(s *Session, t *planv1.Type, text string) (Value, error) {
	v, err := parseInt(t.Kind, text)
	if err != nil && s.Version >= 16 {
		return parseInt(t.Kind, PlainNumber(text))
	}
	return v, err
}

func parseDecimal(s *Session, _ *planv1.Type, text string) (Value, error) {
	switch v, err := ParseNumeric(text); {
	case err == nil:
		return v, nil
	case s.Version >= 16:
		return ParseNumeric(PlainNumber(text))
	}
	return ParseNumeric(spacedExponent.ReplaceAllString(text, "e"))
}

func parseReal(_ *Session, t *planv1.Type, text string) (Value, error) {
	return ParseFloat(t.Kind, text)
}

func parseTime(s *Session, t *planv1.Type, text string) (Value, error) {
	return parseMoment(s, t.Kind, text)
}

// ParseText returns a text, or an error if PostgreSQL could not store it.
func ParseText(text string) (Value, error) {
	if !utf8.ValidString(text) || strings.IndexByte(text, 0) >= 0 {
		return Value{}, errEncoding
	}
	return Text(text), nil
}

var errEncoding = Errorf(CodeEncoding, "a text must be valid UTF-8 without a zero byte")

// AppendText is the output function of a type, with the date style ISO and the interval style postgres. The value is not NULL.
func AppendText(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	return behaviourOf(t.Kind).print(dst, s, t, v)
}

func printText(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte { return append(dst, v.s...) }

func printBool(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return append(dst, "ft"[v.n&1])
}

func printInteger(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return strconv.AppendInt(dst, v.n, 10)
}

func printFloat(dst []byte, _ *Session, t *planv1.Type, v Value) []byte {
	return appendFloat(dst, t.Kind, v.Float())
}

func printNumeric(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return appendNumeric(dst, v)
}

func printBytes(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return hex.AppendEncode(append(dst, `\x`...), []byte(v.s))
}

func printUUID(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte { return appendUUID(dst, v.s) }

func printClock(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte { return appendClock(dst, v.n) }

func printMoment(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	return appendMoment(dst, t.Kind, v.n, s.Zone, ' ')
}

func printInterval(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	return appendInterval(dst, v.Interval())
}

func parseBool(text string) (Value, error) {
	switch strings.ToLower(trim(text)) {
	case "t", "tr", "tru", "true", "y", "ye", "yes", "on", "1":
		return Bool(true), nil
	case "f", "fa", "fal", "fals", "false", "n", "no", "of", "off", "0":
		return Bool(false), nil
	}
	return Value{}, syntaxError(planv1.Kind_KIND_BOOL, text)
}

func parseInt(kind planv1.Kind, text string) (Value, error) {
	number := trim(text)
	c := cursor{number}
	sign := c.sign()
	digits := c.take(isDigit)
	n := sign * digitsValue(digits)
	var err error
	if len(digits) > 18 {
		n, err = strconv.ParseInt(number[:len(number)-len(c.rest)], 10, 64)
	}
	switch {
	case err != nil || !FitsInt(kind, n):
		return Value{}, rangeError(kind, text)
	case digits == "" || c.rest != "":
		return Value{}, syntaxError(kind, text)
	}
	return Int(n), nil
}

var (
	prefixedNumber = regexp.MustCompile(`^[-+]?0[xXoObB]\w{1,1000}$`)
	spacedExponent = regexp.MustCompile(`[eE]\s+`) // which PostgreSQL reads before version 16
	groupedDigits  = regexp.MustCompile(`\d+(_\d+)+`)
)

// PlainNumber rewrites spellings such as 0x1F and 1_000, which PostgreSQL reads since version 16, with decimal digits.
func PlainNumber(text string) string {
	if prefixedNumber.MatchString(trim(text)) {
		if n, ok := new(big.Int).SetString(trim(text), 0); ok {
			return n.String()
		}
	}
	return groupedDigits.ReplaceAllStringFunc(text, func(digits string) string { return strings.ReplaceAll(digits, "_", "") })
}

func parseBytes(text string) (Value, error) {
	if digits, ok := strings.CutPrefix(text, `\x`); ok {
		return ParseHex(digits)
	}
	var decoded []byte
	for rest := text; ; {
		plain, escape, found := strings.Cut(rest, `\`)
		decoded = append(decoded, plain...)
		if !found {
			return Text(string(decoded)), nil
		}
		if strings.HasPrefix(escape, `\`) {
			decoded, rest = append(decoded, '\\'), escape[1:]
			continue
		}
		octet, err := strconv.ParseUint(escape[:min(3, len(escape))], 8, 8)
		if err != nil || len(escape) < 3 {
			return Value{}, syntaxError(planv1.Kind_KIND_BYTEA, text)
		}
		decoded, rest = append(decoded, byte(octet)), escape[3:]
	}
}

// ParseHex reads a bytea from pairs of hexadecimal digits, with any spaces between the pairs.
func ParseHex(text string) (Value, error) {
	var decoded strings.Builder
	decoded.Grow(len(text) / 2)
	c := cursor{text}
	for c.take(isJSONSpace); c.rest != ""; c.take(isJSONSpace) {
		octet, ok := c.octet()
		if !ok {
			return Value{}, Errorf(CodeInvalidParameter, "invalid hexadecimal data: %s", Quote(text))
		}
		decoded.WriteByte(octet)
	}
	return Text(decoded.String()), nil
}

// octet reads two hexadecimal digits.
func (c *cursor) octet() (byte, bool) {
	if len(c.rest) < 2 {
		return 0, false
	}
	var octet [1]byte
	_, err := hex.Decode(octet[:], []byte{c.rest[0], c.rest[1]})
	c.rest = c.rest[2:]
	return octet[0], err == nil
}

func parseUUID(text string) (Value, error) {
	c := cursor{text}
	braced := c.skip('{')
	var id [16]byte
	ok := true
	for i := 0; i < len(id) && ok; i++ {
		if i > 0 && i%2 == 0 {
			c.skip('-')
		}
		id[i], ok = c.octet()
	}
	if !ok || braced != c.skip('}') || c.rest != "" {
		return Value{}, syntaxError(planv1.Kind_KIND_UUID, text)
	}
	return Text(string(id[:])), nil
}

const hexDigits = "0123456789abcdef"

func appendUUID(dst []byte, id string) []byte {
	for i := range len(id) {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			dst = append(dst, '-')
		}
		dst = append(dst, hexDigits[id[i]>>4], hexDigits[id[i]&15])
	}
	return dst
}
