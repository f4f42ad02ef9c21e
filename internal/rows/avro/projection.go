package avro

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// A `projection` turns the records of a file into the rows that a source has declared.
type projection struct {
	// `decode` appends the first record of the input, and returns the bytes after that record.
	decode    func(dst, in []byte) (row, rest []byte, err error)
	normalize rows.Normalizer // nil if no value needs to be converted
	constants rows.Constants
}

// `project` matches the fields of a file's records with the declared columns. Any error is a *rows.Mismatch.
func project(root *node, s rows.FileSettings, file rows.File) (p projection, absence rows.Absence, err error) {
	if root.Type != "record" {
		return p, "", rows.Mismatched("expected records, but the file's schema has the type %s", root.Type)
	}
	s.Conventions = file.Conventions
	var names []string
	for _, f := range root.Fields {
		names = append(names, f.Name)
	}
	p.constants = s.Constants(file).Without(names)
	if s.Columns == nil {
		if names, err = s.RowType.Respell(names); err != nil {
			return p, "", err
		}
		if columns := withTimesOf(s.RowType, root, names); columns != nil {
			p.normalize = s.SourceConverter().RowNormalizer(columns)
		}
		p.decode = decoderOf(root, names)
		return p, s.AbsentField(names, p.constants.Names()), nil
	}
	s.Columns = s.Columns.Without(p.constants.Names())
	indexes, err := s.Match(names)
	if err != nil {
		return p, "", err
	}
	root = root.copy()
	read := make([]string, len(names))
	for i, index := range indexes {
		if index >= 0 && !s.Columns[i].Type.Unread {
			read[index] = s.Columns[i].Name
			root.children[index] = withText(root.children[index], &s.Columns[i].Type)
		}
	}
	p.decode, p.normalize = decoderOf(root, read), s.SourceConverter().RowNormalizer(s.Columns)
	return p, s.Absence(indexes, names), nil
}

// withText returns a type in which the bytes that are declared as text are marked. It changes no node, because named types share theirs.
func withText(n *node, t *rows.Type) *node {
	n = n.copy()
	switch {
	case (n.Type == "bytes" || n.Type == "fixed") && n.LogicalType == "":
		n.isText = t.Kind == rows.String
	case n.isOptional():
		n.children = []*node{withText(n.children[0], t), withText(n.children[1], t)}
	case (n.Type == "array" || n.Type == "map") && t.Elem != nil:
		n.children[0] = withText(n.children[0], t.Elem)
	case n.Type == "record":
		for i, f := range n.Fields {
			if j := t.Fields.Find(f.Name); j >= 0 {
				n.children[i] = withText(n.children[i], &t.Fields[j].Type)
			}
		}
	}
	return n
}

func (n *node) copy() *node {
	c := *n
	c.children = slices.Clone(n.children)
	return &c
}

// withTimesOf returns columns that convert the dates and local times whose fields are declared as another kind of time, or nil if there
// are none.
func withTimesOf(fields rows.Columns, root *node, names []string) (columns rows.Columns) {
	converts := false
	for i, name := range names {
		column, n := rows.Column{Name: name}, root.children[i]
		if n.isOptional() {
			n = n.children[1-slices.IndexFunc(n.children, (*node).isNull)]
		}
		written, isTime := n.temporal()
		isLocal := isTime && (n.Type == "int" || n.Type == "long") && (written.Kind == rows.Date || written.Kind == rows.Timestamp)
		if j := slices.Index(fields.Names(), name); j >= 0 && isLocal {
			t := fields[j].Type
			if t.Kind.Temporal() && t.Kind != written.Kind && (!t.OptionalZone || written.Kind == rows.Date) {
				column.Type, converts = rows.Type{Kind: t.Kind, Precision: 9, OptionalZone: t.OptionalZone}, true
			}
		}
		columns = append(columns, column)
	}
	if !converts {
		return nil
	}
	return columns
}

// decoderOf returns a decoder that gives the fields of a record the given names, and leaves out a field whose name is empty.
func decoderOf(root *node, names []string) func(dst, in []byte) (row, rest []byte, err error) {
	d := &decoder{records: map[[2]*node]*decode{}}
	fields := make([]field, len(names))
	for i, name := range names {
		n := root.children[i]
		if name != "" {
			fields[i] = field{name, rows.Label(name), d.compile(n, n)}
		} else {
			fields[i] = field{name: root.Fields[i].Name, value: d.skip(n)}
		}
	}
	record := d.object(fields)
	return func(dst, in []byte) (row, rest []byte, err error) {
		d.in, d.short, d.depth, d.skipped = in, false, 0, 0
		row, err = record(dst)
		if d.short {
			err = errShort
		}
		return row, d.in, err
	}
}
