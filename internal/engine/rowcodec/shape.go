package rowcodec

import (
	"encoding/json"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// `shape` says which names and spellings of values a type takes besides those of encoding/json.
type shape struct {
	// `kind` is Row, Array, Map, String or Boolean. It is Decimal for any number or time, and JSON for a type that decodes itself.
	kind     rows.Kind
	nullable bool
	element  *shape
	// A struct has a column and a shape for each field. The columns have only names. `indexes` has their exact names, and `folded`
	// their folded ones.
	columns         rows.Columns
	fields          []*shape
	indexes, folded map[string]int

	// mu guards what the rows of all sources have shown about other spellings of the names.
	mu          sync.Mutex
	conventions rows.Conventions
	spellings   map[string]*rows.Convention
}

// shapeOf returns the shape of a type, and adds the shapes of all its parts to `known`.
func shapeOf(t reflect.Type, known map[reflect.Type]*shape) *shape {
	if s := known[t]; s != nil {
		return s
	}
	s := new(shape)
	known[t] = s
	switch kind, zero := t.Kind(), reflect.Zero(t); {
	case kind == reflect.Pointer:
		s.nullable, s.element = true, shapeOf(t.Elem(), known)
	case isSQLNull(t):
		s.nullable, s.element = true, shapeOf(t.Field(0).Type, known)
	case t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[json.Number]():
		s.kind = rows.Decimal
	case decodesItself(t) || isBytes(t):
	case zero.CanInt() || zero.CanUint() || zero.CanFloat():
		s.kind = rows.Decimal
	case kind == reflect.Bool:
		s.kind = rows.Boolean
	case kind == reflect.String:
		s.kind = rows.String
	case kind == reflect.Slice || kind == reflect.Array:
		s.kind, s.element = rows.Array, shapeOf(t.Elem(), known)
	case kind == reflect.Map:
		s.kind, s.element = rows.Map, shapeOf(t.Elem(), known)
	case kind == reflect.Struct:
		s.setFields(t, known)
	}
	return s
}

func (s *shape) setFields(t reflect.Type, known map[reflect.Type]*shape) {
	s.kind, s.indexes, s.folded = rows.Row, map[string]int{}, map[string]int{}
	s.spellings = map[string]*rows.Convention{}
	for _, f := range fieldsOf(t) {
		inner := shapeOf(f.Type, known)
		if f.quoted {
			inner = new(shape)
		}
		s.columns, s.fields = append(s.columns, rows.Column{Name: f.name}), append(s.fields, inner)
	}
	for i, column := range slices.Backward(s.columns) {
		s.indexes[column.Name], s.folded[rows.Fold(column.Name)] = i, i
	}
}

// `find` returns the index of the field that a name stands for, or -1.
func (s *shape) find(name []byte) (index int, exact bool) {
	if i, ok := s.indexes[string(name)]; ok {
		return i, true
	}
	if i, ok := s.folded[rows.Fold(string(name))]; ok {
		return i, false
	}
	return -1, false
}

// appendValue appends a value with the names and the notation of the type. A value that does not fit is appended unchanged.
func (s *shape) appendValue(dst []byte, v rows.Value, nullable bool) ([]byte, error) {
	switch {
	case s.nullable && s.element != s:
		return s.element.appendValue(dst, v, true)
	case s.kind == rows.Row && v[0] == '{':
		return s.appendFields(dst, v)
	case s.kind == rows.Map && v[0] == '{':
		return s.appendMembers(dst, rows.Fields(v), "{}")
	case s.kind == rows.Array && v[0] == '[':
		return s.appendMembers(dst, rows.Elements(v), "[]")
	case s.kind == rows.String && !v.IsText() && !v.IsNull() && v[0] != '{' && v[0] != '[':
		return rows.AppendText(dst, v)
	case s.kind == rows.Boolean && (string(v) == `"true"` || string(v) == `"false"`):
		return append(dst, v.Unquoted()...), nil
	case nullable && (s.kind == rows.Decimal || s.kind == rows.Boolean) && v.IsText() && meansNull(v):
		return append(dst, "null"...), nil
	}
	return append(dst, v...), nil
}

func meansNull(v rows.Value) bool {
	text, err := new(rows.Converter).Text(v, 0)
	return err == nil && rows.MeansNull(text)
}

func (s *shape) appendMembers(dst []byte, members rows.Scanner, brackets string) (_ []byte, err error) {
	for dst = append(dst, brackets[0]); members.Next(); dst = append(dst, ',') {
		if members.Key != nil {
			dst = append(append(dst, members.Key...), ':')
		}
		if dst, err = s.element.appendValue(dst, members.Value, false); err != nil {
			return dst, err
		}
	}
	return rows.Close(dst, brackets[1]), members.Err
}

// A `match` is a member of an object whose name is another spelling of a field's.
type match struct {
	field int
	name  []byte
	value rows.Value
}

// mostSpellings limits the other spellings that a shape remembers.
const mostSpellings = 1024

// `fill` gives the fields without a value that of their match, unless the match has turned out to be another field.
func (s *shape) fill(values []rows.Value, matches []match) error {
	exact := slices.Clone(values)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range matches {
		column, spelling := s.columns[m.field].Name, s.spellings[string(m.name)]
		if spelling == nil && len(s.spellings) < mostSpellings {
			spelling = s.conventions.Spelling(nil, column, string(m.name))
			s.spellings[string(m.name)] = spelling
		}
		switch fills, err := spelling.Fills(m.value, exact[m.field]); {
		case err != nil:
			return rows.InColumn(column, err)
		case fills && values[m.field] != nil:
			return rows.InColumn(column, rows.ErrRespelledTwice)
		case fills:
			values[m.field] = m.value
		}
	}
	return nil
}

func (s *shape) appendFields(dst []byte, object rows.Value) (_ []byte, err error) {
	values, members := make([]rows.Value, len(s.fields)), rows.Fields(object)
	matches := make([]match, 0, 16)
	for members.Next() {
		if i, exact := s.find(members.Name); exact {
			values[i] = members.Value
		} else if i >= 0 {
			matches = append(matches, match{i, members.Name, members.Value})
		}
	}
	if len(matches) > 0 {
		if err := s.fill(values, matches); err != nil {
			return dst, err
		}
	}
	dst = append(dst, '{')
	for i, value := range values {
		if value == nil {
			continue
		}
		if dst, err = s.fields[i].appendValue(append(dst, rows.Label(s.columns[i].Name)...), value, false); err != nil {
			return dst, rows.InColumn(s.columns[i].Name, err)
		}
		dst = append(dst, ',')
	}
	return rows.Close(dst, '}'), members.Err
}
