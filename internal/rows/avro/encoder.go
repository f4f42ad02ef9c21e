package avro

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// encode appends the Avro encoding of a value.
type encode func(dst []byte, v rows.Value) ([]byte, error)

type encoder struct {
	*rows.Converter
	scratch  []byte
	values   []rows.Value // the fields of the open records; a recursive type shares its Binder
	records  map[*node]*encode
	defaults defaults
}

// Encoder returns a function that converts rows to payloads of the schema. An absent field takes its default.
func (s *Schema) Encoder(c *rows.Converter) rows.Transcoder {
	e := &encoder{Converter: c, records: map[*node]*encode{}}
	if s.root.Type == "record" {
		record := e.record(s.root)
		return func(dst, row []byte) ([]byte, error) { return record(dst, row) }
	}
	value := e.compile(s.root)
	return func(dst, row []byte) ([]byte, error) {
		v, err := rows.ParseValue(row)
		if err != nil {
			return dst, err
		}
		if s.root.Type == "bytes" && !s.root.isDecimal() {
			b, err := e.Bytes(v, 0)
			return append(dst, b...), err
		}
		return value(dst, v)
	}
}

func (e *encoder) compile(n *node) encode {
	present, nullable, null := e.present(n), n.isNull(), []byte(nil)
	if i := slices.IndexFunc(n.children, (*node).isNull); i >= 0 && n.Type == "union" {
		nullable, null = true, appendInt(nil, i)
	}
	return func(dst []byte, v rows.Value) ([]byte, error) {
		switch {
		case !v.IsNull():
			return present(dst, v)
		case nullable:
			return append(dst, null...), nil
		}
		return dst, rows.ErrNull
	}
}

// `present` returns the encode function for non-null values.
func (e *encoder) present(n *node) encode {
	if n.isVariableDecimal() {
		return e.variableDecimal
	}
	switch n.Type {
	case "union":
		return e.union(n)
	case "record":
		return e.record(n)
	case "array":
		return block(rows.Elements, e.compile(n.children[0]))
	case "map":
		entries := block(rows.Fields, e.compile(n.children[0]))
		return func(dst []byte, v rows.Value) ([]byte, error) {
			if err := e.Check(v); err != nil {
				return dst, err
			}
			return entries(dst, v)
		}
	case "enum":
		return func(dst []byte, v rows.Value) ([]byte, error) {
			text, err := e.Chars(v, 0)
			if i := slices.Index(n.Symbols, string(text)); i >= 0 {
				return appendInt(dst, i), err
			}
			return dst, v.Unexpected("a symbol of the enum " + n.name)
		}
	}
	return e.scalar(n)
}

func (e *encoder) variableDecimal(dst []byte, v rows.Value) ([]byte, error) {
	number, err := e.Decimal(v, 0, 0)
	if err != nil {
		return dst, err
	}
	e.scratch = number.AppendBinary(e.scratch[:0], 0)
	return appendBytes(appendInt(dst, number.Scale), e.scratch), nil
}

func (e *encoder) union(n *node) encode {
	var names []string
	var branches []encode
	for i, child := range n.children {
		value := e.compile(child)
		names = append(names, child.name)
		branches = append(branches, func(dst []byte, v rows.Value) ([]byte, error) { return value(appendInt(dst, i), v) })
		if !n.isTagged() && !child.isNull() {
			return branches[i]
		}
	}
	untagged := rows.Reject("expected an object whose only key names a branch of the union: %s", strings.Join(names, ", "))
	return func(dst []byte, v rows.Value) ([]byte, error) {
		if s := rows.Fields(v); s.Next() {
			if i, value := slices.Index(names, string(s.Name)), s.Value; i >= 0 && !s.Next() {
				return branches[i](dst, value)
			}
		}
		if i := onlyBranchFor(v, n.children); i >= 0 {
			return branches[i](dst, v)
		}
		return dst, untagged
	}
}

// onlyBranchFor returns the index of the only branch of a union that an untagged value could belong to, or else -1.
func onlyBranchFor(v rows.Value, branches []*node) int {
	var fits func(*node) bool
	isInteger := func(n *node) bool { return (n.Type == "int" || n.Type == "long") && n.LogicalType == "" }
	switch v[0] {
	case '{':
		return -1
	case '[':
		fits = func(n *node) bool { return n.Type == "array" }
	case 't', 'f':
		fits = func(n *node) bool { return n.Type == "boolean" }
	case '"':
		fits = func(n *node) bool {
			return n.LogicalType != "" || slices.Contains([]string{"string", "enum", "bytes", "fixed"}, n.Type)
		}
	default:
		fits = isInteger
		if bytes.ContainsAny(v, ".eE") || !slices.ContainsFunc(branches, isInteger) {
			fits = func(n *node) bool { return n.Type == "float" || n.Type == "double" }
		}
	}
	i := slices.IndexFunc(branches, fits)
	if slices.ContainsFunc(branches[i+1:], fits) {
		return -1
	}
	return i
}

func (e *encoder) record(n *node) encode {
	if compiled := e.records[n]; compiled != nil { // it may still be under construction
		return func(dst []byte, v rows.Value) ([]byte, error) { return (*compiled)(dst, v) }
	}
	e.records[n] = new(encode)
	names, fields, absent := make([]string, len(n.Fields)), make([]encode, len(n.Fields)), make([][]byte, len(n.Fields))
	for i, f := range n.Fields {
		names[i], fields[i] = f.Name, e.compile(n.children[i])
		if encoded, ok := e.defaults.of(n, i); ok {
			absent[i] = encoded
		}
	}
	binder := e.NewBinder(names)
	*e.records[n] = func(dst []byte, v rows.Value) ([]byte, error) {
		values, err := binder.Bind(v)
		if len(dst) > rows.MaxRecord {
			return dst, rows.ErrTooLarge
		}
		open := len(e.values)
		defer func() { e.values = e.values[:open] }()
		e.values = append(e.values, values...)
		for i, v := range e.values[open:] {
			if v == nil && absent[i] != nil {
				dst = append(dst, absent[i]...)
			} else if dst, err = fields[i](dst, v); err != nil {
				return dst, rows.InColumn(names[i], err)
			}
		}
		return dst, err
	}
	return *e.records[n]
}

// `block` returns an encode function that writes an array or a map as one block.
func block(scan func([]byte) rows.Scanner, item encode) encode {
	return func(dst []byte, v rows.Value) (_ []byte, err error) {
		s, start, count := scan(v), len(dst), 0
		for ; s.Next(); count++ {
			if s.Key != nil {
				dst = appendBytes(dst, s.Name)
			}
			if dst, err = item(dst, s.Value); err != nil {
				return dst, err
			}
		}
		if count > 0 {
			dst = slices.Insert(dst, start, appendInt(make([]byte, 0, binary.MaxVarintLen64), count)...)
		}
		return append(dst, 0), s.Err
	}
}
