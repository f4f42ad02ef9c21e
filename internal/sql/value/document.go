package value

import (
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// JSON is a value of the type json: a valid document, which keeps its spaces, its escapes and any repeated keys.
type JSON string

// IsDocument reports whether a type is json or jsonb.
func IsDocument(t *planv1.Type) bool {
	return t.GetKind() == planv1.Kind_KIND_JSON || t.GetKind() == planv1.Kind_KIND_JSONB
}

func parseDocument(text string) (Value, error) {
	if err := CheckJSON(text); err != nil {
		return Value{}, err
	}
	return ParseText(text)
}

// compactDocument drops the spaces of a json, because a connector's row is one line.
func compactDocument(dst []byte, _ *Session, _ *planv1.Type, v Value) []byte {
	for c := (cursor{v.s}); c.rest != ""; c.take(isJSONSpace) {
		dst = append(dst, c.take(func(b byte) bool { return b != '"' && !isJSONSpace(b) })...)
		dst = append(dst, c.quoted()...)
	}
	return dst
}

// quoted passes a string of JSON, if one comes next, and returns it with its quotes.
func (c *cursor) quoted() string {
	if c.peek() != '"' {
		return ""
	}
	text := c.rest[:max(stringLength(c.rest), 1)]
	c.rest = c.rest[len(text):]
	return text
}

// Trimmed returns j without the spaces around it.
func (j JSON) Trimmed() JSON { return JSON(trim(string(j))) }

// IsObject reports whether j is an object.
func (j JSON) IsObject() bool { return j.Trimmed()[0] == '{' }

// IsArray reports whether j is an array.
func (j JSON) IsArray() bool { return j.Trimmed()[0] == '[' }

// Unquoted returns the content of a string, or else the text of j. CheckEscapes must have passed.
func (j JSON) Unquoted() string { return JSONB(j.Trimmed()).Unquoted() }

// CheckEscapes returns an error if a string in j is no valid text. PostgreSQL stores such a json, but fails when it looks into it.
func (j JSON) CheckEscapes() error {
	if !strings.Contains(string(j), `\u`) {
		return nil
	}
	for c := (cursor{string(j)}); ; {
		c.take(func(b byte) bool { return b != '"' })
		if c.rest == "" {
			return nil
		}
		if _, err := unquote(c.quoted()); err != nil {
			return err
		}
	}
}

// Members yields the keys and values of an object, or the elements of an array with empty keys, all trimmed. A scalar has no members.
func (j JSON) Members(yield func(key, member JSON) bool) {
	j = j.Trimmed()
	if !j.IsObject() && !j.IsArray() {
		return
	}
	for c := (cursor{trim(string(j[1 : len(j)-1]))}); c.rest != ""; c.skip(',') {
		var key string
		if j.IsObject() {
			c.take(isJSONSpace)
			key = c.quoted()
			c.take(isJSONSpace)
			c.skip(':')
		}
		end := memberLength(c.rest)
		if !yield(JSON(key), JSON(trim(c.rest[:end]))) {
			return
		}
		c.rest = c.rest[end:]
	}
}
