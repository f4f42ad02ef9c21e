package relational

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// jsonReader reads the rows of topics and files.
type jsonReader struct {
	*fieldParser
	relation *planv1.Relation
	// `object` is nil if the values of the records have no fields.
	object *rows.Paths
	// `envelope` is set if the records have Debezium's form.
	envelope *rows.Binder
	keys     *keyReader
	notices  *inputNotices
	// ignoresTombstones is as in the table's declaration.
	ignoresTombstones bool
	// comparesKeys is set for a topic. hasMismatch is set once a record's key has differed from its primary key.
	comparesKeys, hasMismatch bool
	// `fields` has the JSON of each column of the current record, whose value is `record`.
	fields []rows.Value
	record []byte
}

func newJSONReader(n *node) (*jsonReader, error) {
	s := n.spec.GetSource()
	parser, err := newFieldParser(n.chain, s)
	if err != nil {
		return nil, err
	}
	r := &jsonReader{fieldParser: parser, relation: s.GetRelations()[0], keys: newKeyReader(parser, s), notices: newInputNotices(n)}
	r.ignoresTombstones = s.GetDeclaration().GetIgnoresTombstones()
	r.fields = make([]rows.Value, len(r.relation.GetColumns()))
	if s.GetConnector().GetProperties()["format"] != "raw" {
		r.object = pathsOf(s, func(c *planv1.Column) bool { return c.GetMetadata() == "" })
	}
	if r.changes {
		r.envelope = (&rows.Converter{IgnoreUnknown: true, FoldNames: true}).NewBinder([]string{"op", "key", "before", "after"})
	}
	r.comparesKeys = !FromProgram(n.spec)
	r.hasMismatch, err = restoreMismatch(n)
	return r, err
}

// declaredColumns returns all columns of a source's table, or only the used ones if the plan has no others.
func declaredColumns(s *planv1.Source) []*planv1.Column {
	if s.GetDeclaration() == nil {
		return s.GetRelations()[0].GetColumns()
	}
	return s.GetDeclaration().GetColumns()
}

// pathsOf returns the paths of a source's columns in one part of its records.
func pathsOf(s *planv1.Source, inPart func(*planv1.Column) bool) *rows.Paths {
	paths := &rows.Paths{}
	var declared [][]string
	for _, c := range declaredColumns(s) {
		if inPart(c) {
			declared = append(declared, catalog.PathOf(c))
		}
	}
	for i, c := range s.GetRelations()[0].GetColumns() {
		if inPart(c) {
			paths.Add(catalog.PathOf(c), i)
			declared = append(declared, catalog.PathOf(c))
		}
	}
	paths.Reserve(declared)
	return paths
}

var errTombstone = errors.New("the record is a tombstone, but its table is append-only; " +
	"to leave tombstones out, add tombstones 'ignore' to the table's options; to delete rows, declare a PRIMARY KEY and use --rebuild")

// IsTombstone reports whether a record has failed only because it is a tombstone.
func IsTombstone(cause error) bool { return errors.Is(cause, errTombstone) }

// read returns the row or the change of a record. A tombstone may have neither.
func (r *jsonReader) read(key, record []byte) (row value.Row, found bool, err error) {
	if r.object != nil && string(record) == "null" {
		record = nil
	}
	if record == nil && r.ignoresTombstones {
		return nil, false, nil
	}
	r.record = record
	r.keys.start(key)
	switch {
	case r.envelope != nil && record != nil:
		row, err = r.readEnvelope(record)
		return row, true, err
	case r.envelope == nil && r.relation.GetChanges():
		op := tuple.Upsert
		if record == nil {
			op = tuple.Delete
		}
		row, err = r.readChange(op, record, false)
		return row, true, err
	case r.object == nil:
	case r.envelope == nil && record == nil && len(key) > 0:
		return nil, true, errTombstone
	case record == nil:
		return nil, false, nil
	default:
		err = r.findFields(record)
	}
	row = r.chain.values.take(len(r.fields))
	for i := 0; i < len(row) && err == nil; i++ {
		row[i], err = r.column(i)
	}
	return row, true, err
}

func (r *jsonReader) findFields(object []byte) error {
	err := r.object.FindInMessage(object, r.fields)
	if err == nil && len(r.notices.missing) > 0 {
		r.notices.see(object, r.has)
	}
	return err
}

// has reports whether the current record has the field, the key or the header from which a column comes.
func (r *jsonReader) has(i int) bool {
	switch column := r.relation.GetColumns()[i]; {
	case r.fields[i] != nil:
		return true
	case catalog.InKey(column):
		v, err := r.keys.column(i)
		return err != nil || !v.IsNull()
	case column.Metadata == catalog.Header:
		return slices.ContainsFunc(r.chain.host.Headers(), func(h Header) bool { return h.Key == column.Field[0] })
	}
	return false
}

func (r *jsonReader) readEnvelope(record []byte) (value.Row, error) {
	parts, err := r.envelope.Bind(record)
	if err != nil {
		return nil, err
	}
	op, key, before, after := string(parts[0]), parts[1], parts[2], parts[3]
	if r.keys.isJSON {
		r.keys.start(key)
	}
	if op == `"d"` {
		return r.readChange(tuple.Delete, before, false)
	}
	return r.readChange(tuple.Upsert, after, op == `"u"`)
}

// readChange reads a change of the row with a key. If `partial` is set, absent fields keep their values.
func (r *jsonReader) readChange(op tuple.Op, object rows.Value, partial bool) (_ value.Row, err error) {
	clear(r.fields)
	if r.object != nil && !object.IsNull() {
		err = r.findFields(object)
	}
	c := change{op: op, row: newChangeRow(r.chain, r.relation)}
	for i := 0; i < len(c.row) && err == nil; i++ {
		switch column := r.relation.GetColumns()[i]; {
		case slices.Contains(r.relation.GetKey(), uint32(i)):
			c.row[i], err = r.primaryColumn(i, op)
		case op == tuple.Delete:
		case partial && r.fields[i] == nil && column.GetMetadata() == "" && !column.GetInKey():
			c.keep(i)
		default:
			c.row[i], err = r.column(i)
		}
	}
	return c.pack(), err
}

// primaryColumn reads a column of the primary key from the record's value, or else from its key.
func (r *jsonReader) primaryColumn(i int, op tuple.Op) (v value.Value, err error) {
	name := r.relation.GetColumns()[i].GetName()
	if !r.fields[i].IsNull() {
		if v, err = r.column(i); err == nil && r.comparesKeys && !r.hasMismatch {
			r.hasMismatch = !r.keys.agrees(i, r.fields[i], v)
		}
		return v, err
	}
	if op == tuple.Delete && r.hasMismatch {
		return v, errMismatch(name)
	}
	if v, err = r.keys.column(i); err != nil {
		return v, fmt.Errorf("column %s: %w", name, err)
	}
	if v.IsNull() {
		return v, fmt.Errorf("neither the record nor its key has the column %s of the primary key", name)
	}
	return v, nil
}

func (r *jsonReader) column(i int) (v value.Value, err error) {
	column, field := r.relation.GetColumns()[i], r.fields[i]
	switch {
	case !field.IsNull():
		if !r.readUsual(column.Type, field, &v) {
			v, err = r.parse(column, field)
		}
	case catalog.InKey(column):
		v, err = r.keys.column(i)
	case column.GetMetadata() != "":
		v, err = r.metadata(column)
	}
	if err != nil {
		return v, fmt.Errorf("column %s: %w", column.GetName(), err)
	}
	if v.IsNull() && column.GetNotNull() {
		return v, fmt.Errorf("column %s is declared NOT NULL, but its field is null or absent", column.GetName())
	}
	return v, nil
}
