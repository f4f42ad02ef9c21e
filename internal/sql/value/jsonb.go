package value

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"
	"unsafe"
)

// JSONB is a jsonb as PostgreSQL prints it. Its parts are substrings, so reading them allocates nothing.
type JSONB string

// maxJSONDepth limits the nesting of a jsonb.
const maxJSONDepth = 1000

// IsObject reports whether j is an object.
func (j JSONB) IsObject() bool { return j[0] == '{' }

// IsArray reports whether j is an array.
func (j JSONB) IsArray() bool { return j[0] == '[' }

// IsString reports whether j is a string.
func (j JSONB) IsString() bool { return j[0] == '"' }

// IsNumber reports whether j is a number.
func (j JSONB) IsNumber() bool { return j[0] == '-' || isDigit(j[0]) }

// Unquoted returns the content of a string, or else the text of j.
func (j JSONB) Unquoted() string {
	if !j.IsString() {
		return string(j)
	}
	text, _ := unquote(string(j))
	return text
}

// Members yields the keys and values of an object, or the elements of an array with empty keys. A scalar has no members.
func (j JSONB) Members(yield func(key, member JSONB) bool) {
	if !j.IsObject() && !j.IsArray() {
		return
	}
	for rest := j[1 : len(j)-1]; rest != ""; {
		var key JSONB
		if j.IsObject() {
			key = rest[:stringLength(string(rest))]
			rest = rest[len(key)+len(": "):]
		}
		end := memberLength(string(rest))
		if !yield(key, rest[:end]) {
			return
		}
		rest = rest[min(end+len(", "), len(rest)):]
	}
}

// stringLength returns the length of the quoted string with which a text begins, or 0 if the string does not end.
func stringLength(text string) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return 0
}

func memberLength(text string) int {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i += stringLength(text[i:]) - 1
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case ',':
			if depth == 0 {
				return i
			}
		}
	}
	return len(text)
}

// Normalized returns j without trailing zeros in its decimals, so that equal documents have the same text.
func (j JSONB) Normalized() string {
	if !strings.Contains(string(j), ".") {
		return string(j)
	}
	var normalized strings.Builder
	c := cursor{string(j)}
	for c.rest != "" {
		normalized.WriteString(c.take(func(b byte) bool { return b != '"' && b != '.' }))
		if c.peek() == '.' {
			decimals := c.take(func(b byte) bool { return b == '.' || isDigit(b) })
			normalized.WriteString(strings.TrimRight(decimals, ".0"))
			continue
		}
		end := stringLength(c.rest)
		normalized.WriteString(c.rest[:end])
		c.rest = c.rest[end:]
	}
	return normalized.String()
}

var errJSONSyntax = Errorf(CodeSyntax, "invalid input syntax for type json")

// jsonReader rewrites JSON as PostgreSQL prints a jsonb.
type jsonReader struct {
	cursor
	out []byte
	// growth counts the bytes that numbers such as 1e100000 have added.
	growth int
}

// jsonField is the place of a key and its value in jsonReader.out.
type jsonField struct {
	key        string
	start, end int
}

func isJSONSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\t' || c == '\r' }

func parseJSONB(text string) (Value, error) {
	if !utf8.ValidString(text) {
		return Value{}, errEncoding
	}
	r := jsonReader{cursor: cursor{text}, out: make([]byte, 0, len(text)+len(text)/8)}
	if err := r.read(0); err != nil {
		return Value{}, err
	}
	r.take(isJSONSpace)
	if r.rest != "" {
		return Value{}, errJSONSyntax
	}
	return Text(unsafe.String(&r.out[0], len(r.out))), nil
}

// token passes spaces, and then b if that comes next.
func (r *jsonReader) token(b byte) bool {
	r.take(isJSONSpace)
	return r.skip(b)
}

func (r *jsonReader) read(depth int) error {
	switch {
	case depth > maxJSONDepth:
		return Errorf(CodeLimit, "a jsonb may be nested at most %d deep", maxJSONDepth)
	case r.token('{'):
		return r.readObject(depth)
	case r.skip('['):
		return r.readArray(depth)
	case r.peek() == '"':
		_, err := r.readString()
		return err
	case !isLetter(r.peek()):
		return r.readNumber()
	}
	word := r.take(isLetter)
	if word != "true" && word != "false" && word != "null" {
		return errJSONSyntax
	}
	r.out = append(r.out, word...)
	return nil
}

func (r *jsonReader) readString() (string, error) {
	r.take(isJSONSpace)
	end := stringLength(r.rest)
	if r.peek() != '"' || end == 0 || strings.ContainsFunc(r.rest[:end], func(c rune) bool { return c < ' ' }) {
		return "", errJSONSyntax
	}
	text, err := unquote(r.rest[:end])
	r.rest = r.rest[end:]
	r.out = AppendQuoted(r.out, text)
	return text, err
}

func (r *jsonReader) readNumber() error {
	start := r.rest
	r.skip('-')
	whole := r.take(isDigit)
	ok := whole == "0" || whole != "" && whole[0] != '0'
	if r.skip('.') {
		ok = ok && r.take(isDigit) != ""
	}
	if r.skip('e') || r.skip('E') {
		r.sign()
		ok = ok && r.take(isDigit) != ""
	}
	if !ok || isLetter(r.peek()) {
		return errJSONSyntax
	}
	written := start[:len(start)-len(r.rest)]
	number, err := ParseNumeric(written)
	if err != nil {
		return err
	}
	before := len(r.out)
	r.out = appendNumeric(r.out, number)
	r.growth += len(r.out) - before - len(written)
	if r.growth > MaxSize {
		return ErrTooLarge
	}
	return nil
}

func (r *jsonReader) readArray(depth int) error {
	r.out = append(r.out, '[')
	for first := true; !r.token(']'); first = false {
		if !first && !r.comma() {
			return errJSONSyntax
		}
		if err := r.read(depth + 1); err != nil {
			return err
		}
	}
	r.out = append(r.out, ']')
	return nil
}

func (r *jsonReader) comma() bool {
	r.out = append(r.out, ", "...)
	return r.skip(',')
}

func (r *jsonReader) readObject(depth int) error {
	r.out = append(r.out, '{')
	fields := make([]jsonField, 0, 16)
	ordered := true
	for !r.token('}') {
		if len(fields) > 0 && !r.comma() {
			return errJSONSyntax
		}
		start := len(r.out)
		key, err := r.readString()
		if err != nil || !r.token(':') {
			return cmp.Or(err, errJSONSyntax)
		}
		r.out = append(r.out, ": "...)
		if err := r.read(depth + 1); err != nil {
			return err
		}
		field := jsonField{key, start, len(r.out)}
		ordered = ordered && (len(fields) == 0 || compareFields(fields[len(fields)-1], field) < 0)
		fields = append(fields, field)
	}
	if !ordered {
		r.reorder(fields)
	}
	r.out = append(r.out, '}')
	return nil
}

func compareFields(a, b jsonField) int {
	return cmp.Or(cmp.Compare(len(a.key), len(b.key)), strings.Compare(a.key, b.key))
}

// reorder sorts the fields that were written last. Of fields with the same key, the last one stays.
func (r *jsonReader) reorder(fields []jsonField) {
	start := fields[0].start
	slices.SortStableFunc(fields, compareFields)
	sorted := make([]byte, 0, 256)
	for i, field := range fields {
		if i+1 == len(fields) || fields[i+1].key != field.key {
			sorted = append(append(sorted, ", "...), r.out[field.start:field.end]...)
		}
	}
	r.out = append(r.out[:start], sorted[len(", "):]...)
}
