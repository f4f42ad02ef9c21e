// Package bom handles byte order marks. Text is UTF-8 unless its mark or a setting says otherwise; nothing is guessed.
package bom

import (
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Mark is the character that serves as a byte order mark.
const Mark rune = 0xFEFF

// Decode returns the text of a file as UTF-8, without its mark. Text without a mark is returned as it is, even if it is invalid.
func Decode(file []byte) string {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), file) // invalid UTF-16 is replaced, so nothing fails
	return string(text)
}

// NewReader is like Decode, for a stream. `unmarked` decodes text without a mark.
func NewReader(r io.Reader, unmarked transform.Transformer) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(unmarked))
}

// IsUTF16 reports whether a file starts with a mark of UTF-16.
func IsUTF16(start []byte) bool {
	return bytes.HasPrefix(start, []byte{0xff, 0xfe}) || bytes.HasPrefix(start, []byte{0xfe, 0xff})
}

// Trim returns UTF-8 text without its mark. It copies nothing, so it may be called for each record.
func Trim(text []byte) []byte { return bytes.TrimPrefix(text, []byte(string(Mark))) }
