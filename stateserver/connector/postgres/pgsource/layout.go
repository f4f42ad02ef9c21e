package pgsource

import (
	"context"
	"slices"
	"unicode/utf8"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/internal/rows"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
)

// A tuple holds the values of a row as the server sends them.
type tuple []*pglogrepl.TupleDataColumn

// `set` gives the tuple the first values of a query's row.
func (t tuple) set(values [][]byte) {
	for i, v := range values[:len(t)] {
		t[i].DataType, t[i].Data = pglogrepl.TupleDataTypeText, v
		if v == nil {
			t[i].DataType = pglogrepl.TupleDataTypeNull
		}
	}
}

// typeJSON marks a value of a tuple that is already in the form of rows.
const typeJSON = 'j'

// A layout turns the tuples of a table, with one list of columns, into records.
type layout struct {
	// `columns` names the values of a tuple. The tuples of the slot lack the columns from `sent` on, which the table got later.
	columns     []string
	sent        int
	fields, key []field
	// `identified` is set if the tuples have the key, and if the key is part of the replica identity.
	identified bool
	// `unchecked` is set if the server may send text that is not UTF-8.
	unchecked bool
	// `time` lists the fields for event time, and timeProperty names them.
	time         []field
	timeProperty string
	// `origin` is the field that names the table in a key, with its comma, and rowOrigin the same for a row. Either may be empty.
	origin, rowOrigin []byte
	plain             bool
	table             string
	converter         *rows.Converter
	scratch           []byte
	// `moment` is the text of the time `micros`.
	moment []byte
	micros int64
	// `sql` is the buffer for the records of a SQL job. It is nil for a program.
	sql *sqltuple.Record
	// `check` is an expression that queries select after the columns, or "".
	check string
}

// A field is one column in a record.
type field struct {
	column string
	index  int
	label  []byte
	encode encoder
	// `normalize` converts the value to `declared`, the type of the program's field. Both may be nil. `required` is set if that field needs
	// a value.
	normalize rows.Normalizer
	declared  *rows.Type
	required  bool
	// `longest` is the length of a varchar in the plan of a SQL job, or 0.
	longest int
	// binaryUUID is set for a uuid that chunks may have in binary.
	binaryUUID bool
}

func (f *field) absentIn(row tuple) bool {
	return f.index >= len(row) || row[f.index].DataType == pglogrepl.TupleDataTypeToast
}

func (l *layout) field(column string) *field {
	if i := slices.IndexFunc(l.fields, func(f field) bool { return f.column == column }); i >= 0 {
		return &l.fields[i]
	}
	return nil
}

// blankRow returns a tuple for the rows of a query, and the quoted columns that the query must select.
func (l *layout) blankRow() (row tuple, names []string) {
	for _, name := range l.columns {
		row = append(row, &pglogrepl.TupleDataColumn{})
		names = append(names, quote(name))
	}
	if l.check != "" {
		row = append(row, &pglogrepl.TupleDataColumn{})
		names = append(names, l.check)
	}
	return row, names
}

// layoutOf returns the layout for the changes of a table that follow the given description.
func (r *reader) layoutOf(ctx context.Context, t *followed, m *pglogrepl.RelationMessage) (*layout, error) {
	if t.relation == m {
		return t.logged, nil
	}
	columns := make([]column, len(m.Columns))
	for i, c := range m.Columns {
		columns[i] = column{Name: c.Name, Type: c.DataType}
	}
	l, err := r.consumer.newLayout(ctx, t.table, columns)
	if err != nil {
		return nil, err
	}
	l.identified = l.identified && !slices.ContainsFunc(l.key, func(f field) bool { return m.Columns[f.index].Flags&1 == 0 })
	t.relation, t.logged = m, l
	return l, nil
}

// `keyed` reports whether an event has the key that its row had before and has afterwards.
func (l *layout) keyed(e *event) bool {
	if !l.identified {
		return false
	}
	has := func(row tuple, f field) bool { return row[f.index].DataType == pglogrepl.TupleDataTypeText }
	return !slices.ContainsFunc(l.key, func(f field) bool {
		if e.old != nil {
			return !has(e.old, f)
		}
		return !has(e.row, f)
	})
}

// `padded` returns a tuple of the slot with an absent value for each column that the table got later.
func (l *layout) padded(row tuple) tuple {
	for len(row) < len(l.columns) {
		row = append(row, &pglogrepl.TupleDataColumn{DataType: pglogrepl.TupleDataTypeToast})
	}
	return row
}

// illegible reports whether a value is not UTF-8.
func (l *layout) illegible(text []byte) bool { return l.unchecked && !utf8.Valid(text) }

// illegibleKey returns a column of the key whose value is not UTF-8, or "". The state cannot hold such a key.
func (l *layout) illegibleKey(row tuple) string {
	for _, f := range l.key {
		if l.illegible(row[f.index].Data) {
			return f.column
		}
	}
	return ""
}

func (l *layout) keyTexts(row tuple) []string {
	texts := make([]string, len(l.key))
	for i, f := range l.key {
		texts[i] = string(row[f.index].Data)
	}
	return texts
}

// A record is the value text[start:end], with its timestamp. If `err` is set, the value does not fit the program's type.
type record struct {
	text       []byte
	start, end int
	millis     int64
	err        error
}
