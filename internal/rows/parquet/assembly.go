package parquet

import (
	"time"

	"github.com/parquet-go/parquet-go/format"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// node is an element of a file's schema.
type node struct {
	element           *format.SchemaElement
	name              string // in a row
	children          []*node
	defined, repeated int           // the node's definition level and repetition level
	leaf              int           // index among the columns of a row group
	unit              time.Duration // the unit of a column of durations, or else 0
}

func (n *node) repeats() bool { return n.element.RepetitionType.V == format.Repeated }

// schemaParser turns the flat list of a footer into a tree.
type schemaParser struct {
	elements []format.SchemaElement
	leaves   int
}

func (p *schemaParser) parse(parent *node, depth int) *node {
	if len(p.elements) == 0 || depth > 2*rows.MaxDepth { // a list has two levels
		fail("the schema is incomplete, or has more than %d levels of nesting", rows.MaxDepth)
	}
	n := &node{element: &p.elements[0], name: p.elements[0].Name, leaf: p.leaves}
	p.elements = p.elements[1:]
	if parent != nil {
		n.defined, n.repeated = parent.defined, parent.repeated
		if n.element.RepetitionType.V != format.Required {
			n.defined++
		}
		if n.repeats() {
			n.repeated++
		}
	}
	for range n.element.NumChildren.V {
		n.children = append(n.children, p.parse(n, depth+1))
	}
	if n.children == nil && n.element.Type.Valid {
		p.leaves++
	}
	return n
}

// assembler consumes the entries of one value from the columns, and appends the value as JSON. Any error is a *rows.Rejection, and
// leaves the column readers at an arbitrary position within the row.
type assembler func(dst []byte) ([]byte, error)

// `field` returns the assembler of a node that may be null or repeated, and adds the node's columns to r.columns.
func (r *reader) field(n *node) assembler {
	if n.repeats() {
		return r.sequence(n, "[]", func() assembler { return r.present(n) })
	}
	first := len(r.columns)
	present := r.present(n)
	if n.element.RepetitionType.V == format.Required {
		return present
	}
	return orElse("null", n, r.columns[first:], present)
}

// orElse returns an assembler that calls `present` if the node is present, and appends `text` otherwise. For an absent node, the
// assembler skips the one valueless entry in each column.
func orElse(text string, n *node, columns []*columnReader, present assembler) assembler {
	return func(dst []byte) ([]byte, error) {
		if columns[0].definition >= n.defined {
			return present(dst)
		}
		for _, c := range columns {
			if c.definition >= n.defined {
				fail("the levels of column %q contradict the levels of its sibling columns", c.element.Name)
			}
			c.advance()
		}
		return append(dst, text...), nil
	}
}

func (r *reader) sequence(n *node, brackets string, newMember func() assembler) assembler {
	first := len(r.columns)
	member := newMember()
	lead := r.columns[first]
	return orElse(brackets, n, r.columns[first:], func(dst []byte) (_ []byte, err error) {
		for dst = append(dst, brackets[0]); len(dst) <= rows.MaxRecord; dst = append(dst, ',') {
			if dst, err = member(dst); err != nil || lead.repetition < n.repeated {
				return append(dst, brackets[1]), err
			}
		}
		return dst, rows.ErrTooLarge
	})
}

// `present` returns the assembler for one occurrence of a node. It follows Parquet's compatibility rules for lists from old
// writers.
func (r *reader) present(n *node) assembler {
	if n.children == nil {
		return r.leaf(n)
	}
	logical := logicalType(n.element)
	if _, ok := logical.(*format.VariantType); ok {
		fail("column %q: the type VARIANT is not supported; declare the other columns", n.element.Name)
	}
	_, isList := logical.(*format.ListType)
	_, isMap := logical.(*format.MapType)
	switch inner := n.children[0]; {
	case !isList && !isMap || len(n.children) > 1 || !inner.repeats():
		return object(r.members(n))
	case isMap && len(inner.children) == 2:
		return r.entries(inner)
	case len(inner.children) != 1 || inner.children[0].repeats() || inner.element.Name == "array" || inner.element.Name == n.element.Name+"_tuple":
		return r.field(inner)
	default:
		return r.sequence(inner, "[]", func() assembler { return r.field(inner.children[0]) })
	}
}

func (r *reader) entries(n *node) assembler {
	entries := r.sequence(n, "{}", func() assembler {
		key, value := r.field(n.children[0]), r.field(n.children[1])
		return func(dst []byte) ([]byte, error) {
			out, err := key(dst)
			if err != nil {
				return dst, err
			}
			return value(rows.AsLabel(out, len(dst)))
		}
	})
	return func(dst []byte) ([]byte, error) {
		out, err := entries(dst)
		if err != nil {
			return dst, err
		}
		return out, r.converter.Check(out[len(dst):])
	}
}

type member struct {
	name  string
	label []byte
	value assembler
}

func (r *reader) members(n *node) (members []member) {
	seen := map[string]bool{}
	for _, child := range n.children {
		name := child.name
		if seen[name] {
			fail("two columns are named %q", name)
		}
		seen[name], members = true, append(members, member{name, rows.Label(name), r.field(child)})
	}
	return members
}

func object(members []member) assembler {
	return func(dst []byte) (_ []byte, err error) {
		dst = append(dst, '{')
		for i := range members {
			m := &members[i]
			if dst, err = m.value(append(dst, m.label...)); err != nil {
				return dst, rows.InColumn(m.name, err)
			}
			if dst = append(dst, ','); len(dst) > rows.MaxRecord {
				return dst, rows.ErrTooLarge
			}
		}
		return rows.Close(dst, '}'), nil
	}
}

func (r *reader) leaf(n *node) assembler {
	e := n.element
	c := &columnReader{node: n, reader: r, size: valueSize(e)}
	if !e.Type.Valid || c.size <= 0 && e.Type.V != format.ByteArray {
		fail("column %q has no valid type", e.Name)
	}
	r.columns = append(r.columns, c)
	printValue := r.printer(n)
	return func(dst []byte) (_ []byte, err error) {
		if c.definition != n.defined {
			fail("column %q lacks a value", e.Name)
		}
		if v := c.value(); len(dst)+len(v) > r.rowRoom && !r.makeRoom(dst, v) {
			err = rows.ErrTooLarge
		} else {
			dst, err = printValue(dst, v)
		}
		c.advance()
		return dst, err
	}
}
