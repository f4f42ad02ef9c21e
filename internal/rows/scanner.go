package rows

import (
	"bytes"
	"slices"
)

// Value is one valid JSON value without space around it. Nil stands for an absent field.
type Value []byte

// IsNull reports whether the value is null or absent.
func (v Value) IsNull() bool { return len(v) == 0 || v[0] == 'n' }

// IsText reports whether the value is a JSON string.
func (v Value) IsText() bool { return at(v, 0) == '"' }

// Unquoted returns the value without the quotes of a string. Escapes stay as they are.
func (v Value) Unquoted() []byte {
	if v.IsText() {
		return v[1 : len(v)-1]
	}
	return v
}

// Unexpected returns a *Rejection that names what was expected and the JSON type of the value.
func (v Value) Unexpected(expected string) error {
	got := "a number"
	switch at(v, 0) {
	case 0, 'n':
		got = "null"
	case '"':
		got = "other text"
	case '{':
		got = "an object"
	case '[':
		got = "an array"
	case 't', 'f':
		got = "a boolean"
	}
	return Reject("expected %s, got %s", expected, got)
}

// ParseValue validates the syntax and depth of one JSON value.
func ParseValue(text []byte) (Value, error) {
	start := skipSpace(text, 0)
	end := skipValue(text, start, 0)
	if end < 0 || skipSpace(text, end) < len(text) {
		return nil, syntaxError(end)
	}
	return text[start:end], nil
}

// Scanner walks over the fields of an object or the elements of an array, and validates their syntax and depth.
// It allocates only for names with escapes. Binder and Checker also find duplicate fields.
//
//	s := rows.Fields(row)
//	for s.Next() { use(s.Name, s.Value) }
//	return s.Err
type Scanner struct {
	Name  []byte // unescaped
	Key   Value  // the name as written, with its quotes
	Value Value
	Err   error // a *Rejection

	text    []byte
	next    int
	closing byte // 0 after the end
}

// Fields returns a Scanner over an object.
func Fields(object []byte) Scanner { return scan(object, '{', '}', "an object") }

// Elements returns a Scanner over an array.
func Elements(array []byte) Scanner { return scan(array, '[', ']', "an array") }

func scan(text []byte, opening, closing byte, expected string) Scanner {
	if i := skipSpace(text, 0); at(text, i) == opening {
		return Scanner{text: text, next: i + 1, closing: closing}
	}
	v, err := ParseValue(text)
	if err == nil {
		err = v.Unexpected(expected)
	}
	return Scanner{Err: err}
}

// Next advances to the next member and reports whether there is one.
func (s *Scanner) Next() bool {
	return s.separator() && (s.closing == ']' || s.name()) && s.value()
}

// NextLabelled is like Next, for an object whose next field is likely to begin with the given Label. If the field does begin that
// way, `labelled` is true, and Name and Key are not set.
func (s *Scanner) NextLabelled(label []byte) (ok, labelled bool) {
	if !s.separator() {
		return false, false
	}
	if len(label) == 0 || !bytes.HasPrefix(s.text[s.next:], label) {
		return s.name() && s.value(), false
	}
	s.next += len(label)
	return s.value(), true
}

func (s *Scanner) fail(err error) bool {
	s.Err, s.closing = err, 0
	return false
}

func (s *Scanner) separator() bool {
	i := skipSpace(s.text, s.next)
	switch c := at(s.text, i); {
	case s.closing == 0:
		return false
	case c == ',' && s.Value != nil:
		s.next = skipSpace(s.text, i+1)
	case c == s.closing && skipSpace(s.text, i+1) == len(s.text):
		return s.fail(nil)
	case s.Value == nil:
		s.next = i
	default:
		return s.fail(errSyntax)
	}
	return true
}

func (s *Scanner) name() bool {
	b, i := s.text, s.next
	if end := skipPlain(b, i+1); at(b, i) == '"' && at(b, end) == '"' && at(b, end+1) == ':' {
		s.Key, s.Name, s.next = b[i:end+1], b[i+1:end], end+2
		return true
	}
	end, next := skipName(b, i)
	if next < 0 {
		return s.fail(syntaxError(next))
	}
	s.Key, s.Name, s.next = b[i:end], b[i+1:end-1], next
	if bytes.IndexByte(s.Name, '\\') >= 0 {
		var err error
		if s.Name, err = unescape(nil, s.Name); err != nil {
			return s.fail(err)
		}
	}
	return true
}

func (s *Scanner) value() bool {
	start := skipSpace(s.text, s.next)
	end := skipValue(s.text, start, 1)
	if end < 0 {
		return s.fail(syntaxError(end))
	}
	s.Value, s.next = s.text[start:end], end
	return true
}

// Field returns the value of the row's first field with the given name, or nil. It does not read the later fields.
func Field(row []byte, name string) (Value, error) {
	s := Fields(row)
	for s.Next() {
		if string(s.Name) == name {
			return s.Value, nil
		}
	}
	return nil, s.Err
}

var errDuplicate = Reject("a field occurs twice")

// Checker validates JSON without a schema. The zero value is ready for use by one goroutine.
type Checker struct{ names [][]byte }

// Check returns a *Rejection unless the text is one JSON value without duplicate fields at any level.
func (c *Checker) Check(text []byte) error {
	c.names = c.names[:0]
	return c.check(text)
}

func (c *Checker) check(text []byte) error {
	var s Scanner
	switch at(text, skipSpace(text, 0)) {
	case '{':
		s = Fields(text)
	case '[':
		s = Elements(text)
	default:
		_, err := ParseValue(text)
		return err
	}
	start := len(c.names)
	for s.Next() {
		if s.Key != nil {
			c.names = append(c.names, s.Name)
		}
		if s.Value[0] == '{' || s.Value[0] == '[' {
			if err := c.check(s.Value); err != nil {
				return err
			}
		}
	}
	if hasDuplicate(c.names[start:]) {
		return errDuplicate
	}
	c.names = c.names[:start]
	return s.Err
}

func hasDuplicate(names [][]byte) bool {
	if len(names) > 64 {
		slices.SortFunc(names, bytes.Compare)
		return len(slices.CompactFunc(names, bytes.Equal)) < len(names)
	}
	var seen uint64 // a Bloom filter that spares most comparisons
	for i, name := range names {
		bit := uint64(1) << ((byte(len(name))*11 + at(name, 0)*5 + at(name, len(name)-1)) % 64)
		if seen&bit != 0 && slices.ContainsFunc(names[:i], func(other []byte) bool { return bytes.Equal(name, other) }) {
			return true
		}
		seen |= bit
	}
	return false
}
