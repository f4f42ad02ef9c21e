package rows

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

var (
	unescaped = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}
	escaped   = [256]byte{'"': '"', '\\': '\\', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't'}
)

// codeUnit returns the value of the \uXXXX escape at the start of b, or -1.
func codeUnit(b []byte) rune {
	var unit [2]byte
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return -1
	}
	if _, err := hex.Decode(unit[:], b[2:6]); err != nil {
		return -1
	}
	return rune(unit[0])<<8 | rune(unit[1])
}

// unescape appends the text that stands between the quotes of a valid JSON string.
func unescape(dst, b []byte) ([]byte, error) {
	for {
		i := bytes.IndexByte(b, '\\')
		if i < 0 {
			return append(dst, b...), nil
		}
		dst, b = append(dst, b[:i]...), b[i:]
		if b[1] != 'u' {
			dst, b = append(dst, unescaped[b[1]]), b[2:]
			continue
		}
		r := codeUnit(b)
		b = b[6:]
		if utf16.IsSurrogate(r) {
			if r = utf16.DecodeRune(r, codeUnit(b)); r == utf8.RuneError {
				return dst, Reject("the text has half of a UTF-16 surrogate pair")
			}
			b = b[6:]
		}
		dst = utf8.AppendRune(dst, r)
	}
}

// AppendText appends text as a JSON string, or returns ErrNotUTF8.
func AppendText(dst, text []byte) ([]byte, error) {
	dst = append(dst, '"')
	start, most := 0, len(dst)+MaxRecord
	for i := skipPlain(text, 0); i < len(text); i = skipPlain(text, i) {
		c := text[i]
		if c >= utf8.RuneSelf {
			_, n := utf8.DecodeRune(text[i:])
			if n == 1 {
				return dst, ErrNotUTF8
			}
			i += n
			continue
		}
		dst = append(dst, text[start:i]...)
		if escaped[c] != 0 {
			dst = append(dst, '\\', escaped[c])
		} else if dst = hex.AppendEncode(append(dst, `\u00`...), text[i:i+1]); len(dst) > most { // six bytes for one
			return dst, ErrTooLarge
		}
		i++
		start = i
	}
	return append(append(dst, text[start:]...), '"'), nil
}

// Quote returns a name as a JSON string. Invalid UTF-8 is replaced.
func Quote(name string) Value {
	quoted, _ := AppendText(nil, []byte(strings.ToValidUTF8(name, "\uFFFD")))
	return quoted
}

// Label returns `"name":`, which starts a field.
func Label(name string) []byte { return append(Quote(name), ':') }

// Close ends an object or array in which each member was appended with a trailing comma.
func Close(dst []byte, closing byte) []byte {
	if last := len(dst) - 1; dst[last] == ',' {
		dst = dst[:last]
	}
	return append(dst, closing)
}

// AsLabel turns the JSON value at dst[start:], which is a map key, into a field name followed by a colon.
func AsLabel(dst []byte, start int) []byte {
	if dst[start] == '"' {
		return append(dst, ':')
	}
	return append(dst[:start], Label(string(dst[start:]))...)
}

// AppendUUID appends a UUID as a JSON string.
func AppendUUID(dst []byte, id [16]byte) []byte {
	dst = hex.AppendEncode(append(dst, '"'), id[:4])
	for _, part := range [][]byte{id[4:6], id[6:8], id[8:10], id[10:]} {
		dst = hex.AppendEncode(append(dst, '-'), part)
	}
	return append(dst, '"')
}

// Text returns the text of a string, or the JSON of any other value. If `limit` is positive, it is the maximum number of
// characters.
func (c *Converter) Text(v Value, limit int) (text []byte, err error) {
	text = v
	if v.IsText() {
		if text = v[1 : len(v)-1]; bytes.IndexByte(text, '\\') >= 0 {
			c.text, err = unescape(c.text[:0], text)
			text = c.text
		}
	} else if at(v, 0) == '{' || at(v, 0) == '[' {
		c.text = AppendUnmarked(c.text[:0], v)
		text = c.text
	}
	if limit > 0 && err == nil {
		err = checkLength(text, limit)
	}
	return text, err
}

func checkLength(text []byte, limit int) error {
	if limit > 0 && len(text) > limit && utf8.RuneCount(text) > limit {
		return Reject("the text is longer than %d characters", limit)
	}
	return nil
}

// `bare` returns the text of a value that is to be parsed further, or nil.
func (c *Converter) bare(v Value) []byte {
	text, err := c.Chars(v, 0)
	if err != nil {
		return nil
	}
	return text
}

// UUID parses 32 hexadecimal digits, with or without hyphens.
func (c *Converter) UUID(v Value) (id [16]byte, err error) {
	c.scratch = c.scratch[:0]
	for _, digit := range c.bare(v) {
		if digit != '-' {
			c.scratch = append(c.scratch, digit)
		}
	}
	if v.IsText() && len(c.scratch) == 32 {
		if _, err := hex.Decode(id[:], c.scratch); err == nil {
			return id, nil
		}
	}
	return id, v.Unexpected("a UUID")
}
