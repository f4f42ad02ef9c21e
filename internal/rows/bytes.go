package rows

import (
	"bytes"
	"encoding/base64"
	"strings"
	"unicode/utf8"
)

// JSON has no type for bytes, so a row stores them as a base64 string. A client marks such a string as bytes by writing the
// string's first character as a lower-case escape, as in "\u0061Gk=". The mark does not change the string's value for a JSON
// parser, and no common JSON writer escapes these characters in this way.
const (
	markStart    = `"\u00`
	markLength   = len(markStart) + 2
	base64Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
)

// markedDigit returns the base64 character that is escaped at the start of b to mark the string as bytes, or 0 if there is no such
// mark.
func markedDigit(b []byte) byte {
	if len(b) <= markLength || string(b[:len(markStart)]) != markStart || b[markLength-1]-'A' <= 'F'-'A' {
		return 0
	}
	if digit := codeUnit(b[1:]); strings.ContainsRune(base64Digits, digit) {
		return byte(digit)
	}
	return 0
}

// isMarked reports whether a client has marked the value as bytes.
func (v Value) isMarked() bool { return at(v, 1) == '\\' && markedDigit(v) != 0 }

// AppendUnmarked appends the JSON in `text`, without the escapes that mark strings as bytes.
func AppendUnmarked(dst, text []byte) []byte {
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 {
			return append(dst, text...)
		}
		if digit := markedDigit(text[max(i-1, 0):]); digit != 0 {
			dst, text = append(append(dst, text[:i]...), digit), text[i-1+markLength:]
		} else {
			dst, text = append(dst, text[:i+1]...), text[i+1:]
		}
	}
}

// AppendBytes appends bytes as a JSON string in base64.
func AppendBytes(dst, b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), b), '"')
}

// Chars converts a value for a text column. It is like Text, except that marked bytes are converted as c.BytesAsText says.
func (c *Converter) Chars(v Value, limit int) ([]byte, error) {
	if limit <= 0 && v.IsText() && bytes.IndexByte(v, '\\') < 0 { // most text
		return v[1 : len(v)-1], nil
	}
	if !v.isMarked() || c.BytesAsText != AsUTF8 {
		return c.Text(v, limit)
	}
	b, err := c.Bytes(v, 0)
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(b) {
		return nil, Reject("expected text, got bytes that are not UTF-8; use a column of bytes, or set bytes-as-text to base64")
	}
	c.text = append(c.text[:0], b...) // callers parse the text into c.scratch
	return c.text, checkLength(c.text, limit)
}

// Bytes converts a value for a bytes column. Marked bytes are decoded from base64, with or without padding. Other text is converted
// as c.TextAsBytes says. If `limit` is positive, `limit` is the maximum number of bytes.
func (c *Converter) Bytes(v Value, limit int) ([]byte, error) {
	text, err := c.Text(v, 0)
	switch {
	case err != nil || !v.IsText():
		return nil, v.Unexpected("bytes in base64")
	case c.TextAsBytes == AsUTF8 && !v.isMarked():
		c.scratch = append(c.scratch[:0], text...)
	case c.TextAsBytes == AsRejection && !v.isMarked() && len(text) > 0:
		return nil, Reject("expected bytes, got text, which text-as-bytes rejects")
	case c.TextAsBytes == AsAuto && !v.isMarked():
		if c.decodeBase64(text) == nil && len(c.scratch) > 0 {
			return nil, errTextOrBase64
		}
		c.scratch = append(c.scratch[:0], text...)
	default:
		if c.decodeBase64(text) != nil {
			return nil, c.notBase64(v)
		}
	}
	if limit > 0 && len(c.scratch) > limit {
		return nil, Reject("the value is longer than %d bytes", limit)
	}
	return c.scratch, nil
}

// errTextOrBase64 is a Mismatch, because either reading could store wrong bytes, and skipping the row would lose a valid one.
var errTextOrBase64 = Mismatched("the column holds bytes, but got text that could be meant as it is or as base64; declare the field as bytes, or " +
	"set the sink's text-as-bytes to utf8 for text, or to base64 for binary values that were read without a type")

// decodeBase64 decodes text into c.scratch.
func (c *Converter) decodeBase64(text []byte) (err error) {
	c.scratch, err = base64.RawStdEncoding.AppendDecode(c.scratch[:0], bytes.TrimRight(text, "="))
	return err
}

func (c *Converter) notBase64(v Value) error {
	if c.TextAsBytes == "" { // a source has no such property
		return v.Unexpected("bytes in base64")
	}
	return Reject("expected bytes in base64, got other text; pass bytes, or set text-as-bytes to utf8")
}
