package capture

import (
	"context"
	"encoding/hex"
	"slices"
	"unicode/utf8"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// A Tuple holds the values of a row as the server sends them.
type Tuple []*pglogrepl.TupleDataColumn

// Set gives the tuple the first values of a query's row.
func (t Tuple) Set(values [][]byte) {
	for i, v := range values[:len(t)] {
		t[i].DataType, t[i].Data = pglogrepl.TupleDataTypeText, v
		if v == nil {
			t[i].DataType = pglogrepl.TupleDataTypeNull
		}
	}
}

// typeJSON marks a value of a tuple that is already in the form of rows.
const typeJSON = 'j'

// A Layout turns the tuples of a table, with one list of columns, into records.
type Layout struct {
	// Columns names the values of a tuple. The tuples of the slot lack the columns from `sent` on, which the table got later.
	Columns     []string
	sent        int
	Fields, Key []Field
	// Identified is set if the tuples have the key, and if the key is part of the replica identity.
	Identified bool
	// `unchecked` is set if the server may send text that is not UTF-8.
	unchecked bool
	// `time` lists the fields for event time, and timeProperty names them.
	time         []Field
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
	// Check is an expression that queries select after the columns, or "".
	Check string
}

// A Field is one column in a record.
type Field struct {
	Column string
	Index  int
	label  []byte
	Encode encoder
	// `normalize` converts the value to `declared`, the type of the program's field. Both may be nil. Required is set if that field needs
	// a value.
	normalize rows.Normalizer
	declared  *rows.Type
	Required  bool
	// BinaryUUID is set for a uuid that chunks may have in binary.
	BinaryUUID bool
}

func (f *Field) absentIn(row Tuple) bool {
	return f.Index >= len(row) || row[f.Index].DataType == pglogrepl.TupleDataTypeToast
}

// Field returns the field for a column, or nil.
func (l *Layout) Field(column string) *Field {
	return lists.Pointer(l.Fields, func(f Field) bool { return f.Column == column })
}

// BlankRow returns a tuple for the rows of a query, and the quoted columns that the query must select.
func (l *Layout) BlankRow() (row Tuple, names []string) {
	for _, name := range l.Columns {
		row = append(row, &pglogrepl.TupleDataColumn{})
		names = append(names, pgquery.Quote(name))
	}
	if l.Check != "" {
		row = append(row, &pglogrepl.TupleDataColumn{})
		names = append(names, l.Check)
	}
	return row, names
}

// LayoutOf returns the layout for the changes of a table that follow the given description.
func (r *Reader) LayoutOf(ctx context.Context, t *Followed, m *pglogrepl.RelationMessage) (*Layout, error) {
	if t.Relation == m {
		return t.logged, nil
	}
	columns := lists.Map(m.Columns, func(c *pglogrepl.RelationMessageColumn) Column { return Column{Name: c.Name, Type: c.DataType} })
	l, err := r.consumer.NewLayout(ctx, t.Table, columns)
	if err != nil {
		return nil, err
	}
	l.Identified = l.Identified && !slices.ContainsFunc(l.Key, func(f Field) bool { return m.Columns[f.Index].Flags&1 == 0 })
	t.Relation, t.logged = m, l
	return l, nil
}

// Keyed reports whether an event has the key that its row had before and has afterwards.
func (l *Layout) Keyed(e *Event) bool {
	if !l.Identified {
		return false
	}
	has := func(row Tuple, f Field) bool { return row[f.Index].DataType == pglogrepl.TupleDataTypeText }
	return !slices.ContainsFunc(l.Key, func(f Field) bool {
		if e.Old != nil {
			return !has(e.Old, f)
		}
		return !has(e.Row, f)
	})
}

// `padded` returns a tuple of the slot with an absent value for each column that the table got later.
func (l *Layout) padded(row Tuple) Tuple {
	for len(row) < len(l.Columns) {
		row = append(row, &pglogrepl.TupleDataColumn{DataType: pglogrepl.TupleDataTypeToast})
	}
	return row
}

// illegible reports whether a value is not UTF-8.
func (l *Layout) illegible(text []byte) bool { return l.unchecked && !utf8.Valid(text) }

// illegibleKey returns a column of the key whose value is not UTF-8, or "". The state cannot hold such a key.
func (l *Layout) illegibleKey(row Tuple) string {
	for _, f := range l.Key {
		if l.illegible(row[f.Index].Data) {
			return f.Column
		}
	}
	return ""
}

func (l *Layout) keyTexts(row Tuple) []string {
	return lists.Map(l.Key, func(f Field) string { return string(row[f.Index].Data) })
}

// A Record is the value text[start:end], with its timestamp. If Err is set, the value does not fit the program's type.
type Record struct {
	Text       []byte
	Start, End int
	millis     int64
	Err        error
}

// Formats returns the formats in which a chunk should have its columns. The server is slow to print a uuid.
func (l *Layout) Formats(columns int) []int16 {
	formats := make([]int16, columns)
	for _, f := range l.Fields {
		if f.BinaryUUID {
			formats[f.Index] = pgtype.BinaryFormatCode
		}
	}
	return formats
}

// TextOf returns a value of a chunk as a text that the server can read.
func (f *Field) TextOf(v []byte) string {
	if f.BinaryUUID && len(v) == len(pgtype.UUID{}.Bytes) {
		return hex.EncodeToString(v)
	}
	return string(v)
}
