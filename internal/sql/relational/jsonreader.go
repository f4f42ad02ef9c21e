package relational

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// jsonReader reads the rows of topics and files.
type jsonReader struct {
	chain    *Chain
	relation *planv1.Relation
	object   *rows.Paths
	// `envelope` is set if the records have Debezium's form.
	envelope *rows.Binder
	// `fields` has the JSON of each column of the current record, and keyFields has that of the record's key.
	fields, keyFields []rows.Value
}

func newJSONReader(c *Chain, s *planv1.Source) *jsonReader {
	relation := s.GetRelations()[0]
	width := len(relation.GetColumns())
	r := &jsonReader{chain: c, relation: relation, object: &rows.Paths{}, fields: make([]rows.Value, width), keyFields: make([]rows.Value, width)}
	for i, column := range relation.GetColumns() {
		if column.GetMetadata() != "" {
			continue
		}
		path := column.GetField()
		if len(path) == 0 {
			path = []string{column.GetName()}
		}
		r.object.Add(path, i)
	}
	if s.GetEncoding() == planv1.Encoding_ENCODING_CHANGES {
		r.envelope = newBinder([]string{"op", "key", "before", "after"})
	}
	return r
}

func newBinder(names []string) *rows.Binder {
	return (&rows.Converter{IgnoreUnknown: true, FoldNames: true}).NewBinder(names)
}

var errTombstone = errors.New("the record is a tombstone, but its table only appends; to delete rows, declare a PRIMARY KEY and use --rebuild")

// read returns the row or the change of a record. A tombstone may have neither.
func (r *jsonReader) read(key, record []byte) (_ value.Row, found bool, _ error) {
	switch {
	case r.envelope != nil && record != nil:
		row, err := r.readEnvelope(record)
		return row, true, err
	case r.envelope == nil && r.relation.GetChanges():
		op := tuple.Upsert
		if rows.Value(record).IsNull() {
			op = tuple.Delete
		}
		row, err := r.readChange(op, key, record, false)
		return row, true, err
	case r.envelope == nil && record == nil && len(key) > 0:
		return nil, true, errTombstone
	case record == nil:
		return nil, false, nil
	}
	err := r.object.FindInMessage(record, r.fields)
	row := r.chain.values.take(len(r.fields))
	for i := 0; i < len(row) && err == nil; i++ {
		row[i], err = r.column(i)
	}
	return row, true, err
}

func (r *jsonReader) readEnvelope(record []byte) (value.Row, error) {
	parts, err := r.envelope.Bind(record)
	if err != nil {
		return nil, err
	}
	op, key, before, after := string(parts[0]), parts[1], parts[2], parts[3]
	if op == `"d"` {
		return r.readChange(tuple.Delete, key, before, false)
	}
	return r.readChange(tuple.Upsert, key, after, op == `"u"`)
}

// readChange reads a change of the row with a key. If `partial` is set, absent fields keep their values.
func (r *jsonReader) readChange(op tuple.Op, key, object rows.Value, partial bool) (_ value.Row, err error) {
	clear(r.fields)
	if !object.IsNull() {
		err = r.object.Find(object, r.fields)
	}
	if err == nil {
		err = r.completeKey(key)
	}
	c := change{op: op, row: newChangeRow(r.chain, r.relation)}
	for i := 0; i < len(c.row) && err == nil; i++ {
		switch {
		case op == tuple.Delete && !slices.Contains(r.relation.GetKey(), uint32(i)):
		case partial && r.fields[i] == nil && r.relation.GetColumns()[i].GetMetadata() == "":
			c.keep(i)
		default:
			c.row[i], err = r.column(i)
		}
	}
	return c.pack(), err
}

// completeKey takes the columns of the primary key that the row lacks from the record's key. That is an object, or the one column.
func (r *jsonReader) completeKey(key []byte) error {
	columns := r.relation.GetKey()
	for _, i := range columns {
		switch {
		case !r.fields[i].IsNull():
		case bytes.HasPrefix(key, []byte("{")):
			if err := r.object.Find(key, r.keyFields); err != nil {
				return err
			}
			r.fields[i] = r.keyFields[i]
		case len(columns) == 1 && key != nil:
			r.fields[i] = scalarKey(key)
		}
		if r.fields[i].IsNull() {
			return fmt.Errorf("neither the record nor its key has the column %s of the primary key", r.relation.GetColumns()[i].GetName())
		}
	}
	return nil
}

// scalarKey returns a record's key as a JSON string, unless it is one.
func scalarKey(key []byte) rows.Value {
	if v, err := rows.ParseValue(key); err == nil && v.IsText() {
		return v
	}
	return rows.Quote(string(key))
}

// readUsual is the fast path for a text without escapes, and for the usual spellings of numbers and times.
func (r *jsonReader) readUsual(column *planv1.Column, field rows.Value, v *value.Value) (ok bool) {
	t := column.GetType()
	if t.Kind != planv1.Kind_KIND_TEXT && t.Kind != planv1.Kind_KIND_VARCHAR {
		*v, ok = value.ParseUsual(r.chain.session, t, field.Unquoted())
		return ok
	}
	if t.Modifier != nil || bytes.IndexByte(field, '\\') >= 0 {
		return false
	}
	*v = value.Text(r.chain.text(field.Unquoted()))
	return true
}

func (r *jsonReader) column(i int) (v value.Value, err error) {
	column, field := r.relation.GetColumns()[i], r.fields[i]
	switch {
	case field.IsNull():
		if column.GetMetadata() != "" {
			v, err = r.chain.host.Metadata().column(column)
		}
	case r.readUsual(column, field, &v):
	case r.envelope != nil && value.IsDocument(column.GetType()) && field.IsText():
		v, err = r.quotedDocument(column, field)
	default:
		v, err = value.ParseJSON(r.chain.session, column.GetType(), field)
	}
	if err != nil {
		return v, fmt.Errorf("column %s: %w", column.GetName(), err)
	}
	if v.IsNull() && column.GetNotNull() {
		return v, fmt.Errorf("column %s is declared NOT NULL, but its field is null or absent", column.GetName())
	}
	return v, nil
}

// quotedDocument reads a jsonb as Debezium writes it: as a string that holds the document.
func (r *jsonReader) quotedDocument(column *planv1.Column, field rows.Value) (value.Value, error) {
	var text string
	if err := json.Unmarshal(field, &text); err != nil {
		return value.Value{}, err
	}
	return value.Parse(r.chain.session, column.GetType(), text)
}
