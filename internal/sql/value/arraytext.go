package value

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// AppendNested appends the elements of an array with commas between them, and with two brackets around each dimension.
func AppendNested(dst []byte, v Value, brackets string, element func([]byte, Value) []byte) []byte {
	d := v.elements()
	var nest func(dimensions []Dimension)
	nest = func(dimensions []Dimension) {
		dst = append(dst, brackets[0])
		for i := int64(0); len(dimensions) > 0 && i < dimensions[0].Length; i++ {
			if i > 0 {
				dst = append(dst, ',')
			}
			if len(dimensions) > 1 {
				nest(dimensions[1:])
			} else {
				dst = element(dst, d.next())
			}
		}
		dst = append(dst, brackets[1])
	}
	nest(v.Dimensions())
	return dst
}

const spaces = " \t\n\v\f\r"

func printArray(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	if dimensions := v.Dimensions(); slices.ContainsFunc(dimensions, func(d Dimension) bool { return d.Lower != 1 }) {
		for _, d := range dimensions {
			dst = fmt.Appendf(dst, "[%d:%d]", d.Lower, d.Upper())
		}
		dst = append(dst, '=')
	}
	var text []byte
	return AppendNested(dst, v, "{}", func(dst []byte, element Value) []byte {
		if element.IsNull() {
			return append(dst, "NULL"...)
		}
		text = AppendText(text[:0], s, t.Element, element)
		if len(text) == 0 || bytes.ContainsAny(text, `{},"\`+spaces) || bytes.EqualFold(text, []byte("null")) {
			return appendEscaped(dst, text, '\\')
		}
		return append(dst, text...)
	})
}

// appendEscaped appends a text in double quotes, with its backslashes doubled.
func appendEscaped(dst, text []byte, beforeQuote byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		switch c {
		case '"':
			dst = append(dst, beforeQuote)
		case '\\':
			dst = append(dst, c)
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}

// nesting finds the dimensions of nested lists.
type nesting struct {
	ArrayBuilder
	// lengths has the length of the lists at each depth, plus one. It has zero until such a list has ended.
	lengths [MaxDimensions]int64
	// rank is the number of lists around each element, and deepest is the highest number around anything.
	rank, deepest int
	ragged        bool
}

func (n *nesting) addAt(depth int, v Value) error {
	n.ragged = n.ragged || n.rank != 0 && n.rank != depth+1
	n.rank = depth + 1
	return n.Add(v)
}

func (n *nesting) endList(depth int, length int64) {
	n.deepest = max(n.deepest, depth+1)
	n.ragged = n.ragged || n.lengths[depth] != 0 && n.lengths[depth] != length+1 || n.rank != 0 && n.rank != n.deepest
	n.lengths[depth] = length + 1
}

func (n *nesting) dimensions() (all []Dimension) {
	for _, length := range n.lengths[:n.rank] {
		all = append(all, Dimension{1, length - 1})
	}
	return all
}

// arrayReader reads PostgreSQL's text of an array.
type arrayReader struct {
	cursor
	nesting
	session *Session
	element *planv1.Type
}

var errMalformedArray = errors.New("malformed array literal")

func parseArray(s *Session, t *planv1.Type, text string) (Value, error) {
	r := arrayReader{cursor: cursor{trim(text)}, session: s, element: t.Element}
	r.input = len(text)
	dimensions, err := r.read()
	switch {
	case errors.Is(err, errMalformedArray):
		return Value{}, Errorf(CodeSyntax, "%v: %s", err, Quote(text))
	case err != nil:
		return Value{}, err
	}
	return r.Array(t, dimensions...)
}

// token passes spaces, and then b if that comes next.
func (r *arrayReader) token(b byte) bool {
	r.take(isSpace)
	return r.skip(b)
}

func (r *arrayReader) read() ([]Dimension, error) {
	declared, err := r.readBounds()
	if err != nil || declared != nil && !r.token('=') || !r.token('{') {
		return nil, cmp.Or(err, errMalformedArray)
	}
	if err := r.readList(0); err != nil || r.ragged || r.rest != "" {
		return nil, cmp.Or(err, errMalformedArray)
	}
	if declared == nil {
		return r.dimensions(), nil
	}
	if !slices.EqualFunc(declared, r.dimensions(), func(a, b Dimension) bool { return a.Length == b.Length }) {
		return nil, errMalformedArray
	}
	return declared, nil
}

// readBounds reads dimensions such as [0:1][3].
func (r *arrayReader) readBounds() (all []Dimension, _ error) {
	for r.token('[') {
		first, last := "1", r.take(func(c byte) bool { return c != ']' && c != ':' })
		if r.skip(':') {
			first, last = last, r.take(func(c byte) bool { return c != ']' })
		}
		lower, lowerErr := strconv.ParseInt(first, 10, 32)
		upper, upperErr := strconv.ParseInt(last, 10, 32)
		switch {
		case len(all) == MaxDimensions:
			return nil, errDimensions
		case lowerErr != nil || upperErr != nil || !r.skip(']'):
			return nil, errMalformedArray
		case upper < lower:
			return nil, Errorf(CodeSubscript, "upper bound cannot be less than lower bound")
		}
		all = append(all, Dimension{lower, upper - lower + 1})
	}
	return all, nil
}

// readList reads a list after its opening brace.
func (r *arrayReader) readList(depth int) (err error) {
	if depth == MaxDimensions {
		return errDimensions
	}
	var length int64
	for ; err == nil && !r.token('}'); length++ {
		switch {
		case length > 0 && !r.skip(','):
			err = errMalformedArray
		case r.token('{'):
			err = r.readList(depth + 1)
		default:
			err = r.readElement(depth)
		}
	}
	r.endList(depth, length)
	return err
}

func (r *arrayReader) readElement(depth int) error {
	quoted, ends := r.skip('"'), `"{},`
	if quoted {
		ends = `"`
	}
	text, escaped := r.readUntil(ends)
	if !quoted {
		text = text[:max(escaped, len(strings.TrimRight(text, spaces)))]
	}
	switch {
	case quoted != r.skip('"') || !quoted && text == "":
		return errMalformedArray
	case !quoted && escaped == 0 && strings.EqualFold(text, "null"):
		return r.addAt(depth, Value{})
	}
	v, err := Parse(r.session, r.element, text)
	return cmp.Or(err, r.addAt(depth, v))
}

// readUntil returns a text without its escapes, and the length of that text up to its last escaped byte.
func (r *arrayReader) readUntil(ends string) (text string, escaped int) {
	var head []byte
	for {
		text = r.take(func(c byte) bool { return c != '\\' && strings.IndexByte(ends, c) < 0 })
		if len(r.rest) < 2 || !r.skip('\\') {
			return string(head) + text, len(head)
		}
		head = append(append(head, text...), r.rest[0])
		r.rest = r.rest[1:]
	}
}

func arrayToJSON(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	return AppendNested(dst, v, "[]", func(dst []byte, element Value) []byte { return AppendJSON(dst, s, t.Element, element) })
}

// arrayFromJSON reads a list. It also reads a string with a list or with PostgreSQL's text, as a field of CSV is.
func arrayFromJSON(s *Session, t *planv1.Type, raw string) (Value, error) {
	text, err := contentOf(raw)
	switch isList := strings.HasPrefix(text, "[") && json.Valid([]byte(text)); {
	case err != nil:
		return Value{}, err
	case !isList && raw[0] == '"':
		return Parse(s, t, text)
	case !isList:
		return Value{}, Errorf(CodeSyntax, "a value of type %s must be a list, got %s", t.Name, Quote(raw))
	}
	var n nesting
	n.input = len(text)
	if err := n.readJSON(s, ElementOf(t), JSON(text), 0); err != nil {
		return Value{}, err
	}
	if n.ragged {
		return Value{}, Errorf(CodeSyntax, "the lists in an array must have equal lengths, got %s; declare the column as jsonb", Quote(text))
	}
	return n.Array(t, n.dimensions()...)
}

func (n *nesting) readJSON(s *Session, element *planv1.Type, list JSON, depth int) (err error) {
	if depth == MaxDimensions {
		return errDimensions
	}
	var length int64
	for _, member := range list.Members {
		if member.IsArray() && !IsDocument(element) {
			err = n.readJSON(s, element, member, depth+1)
		} else {
			v, invalid := ParseJSON(s, element, []byte(member))
			err = cmp.Or(invalid, n.addAt(depth, v))
		}
		if err != nil {
			return err
		}
		length++
	}
	n.endList(depth, length)
	return nil
}
