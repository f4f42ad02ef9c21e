package pgsource

import (
	"context"
	"slices"
	"time"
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

// largestValue is the size of a value's text above which the value cannot fit into a record, and is not converted.
const largestValue = 4 * rows.MaxRecord

// tableField names the table in the keys of a source with several tables. Rows have it if they are plain or their type declares it.
const tableField = "_table"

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
	return row, names
}

// newLayout returns the layout for tuples with the given columns.
func (r *reader) newLayout(ctx context.Context, t *table, columns []column) (*layout, error) {
	if t.plan != nil {
		return plannedLayout(t, columns), nil
	}
	l := &layout{sent: len(columns), key: make([]field, len(t.Key)), plain: r.Emit == emitInserts, table: t.Name, converter: &rows.Converter{Zone: r.Zone, IgnoreUnknown: true, FoldNames: true}}
	l.timeProperty = r.EventTime
	l.unchecked = lacksEncoding(r.db.pg)
	if len(r.spec.Topics) > 1 {
		l.origin = append(append(rows.Label(tableField), rows.Quote(t.Name)...), ',')
		if i := r.fields.Find(tableField); i >= 0 && t.column(r.fields[i].Name) == nil {
			l.rowOrigin = append(append(rows.Label(r.fields[i].Name), rows.Quote(t.Name)...), ',')
		} else if l.plain && r.fields == nil {
			l.rowOrigin = l.origin
		}
	}
	for _, later := range t.Columns { // the program's type needs them, so they are fetched
		if r.fields != nil && r.wanted(later.Name) && !slices.ContainsFunc(columns, func(c column) bool { return c.Name == later.Name }) {
			columns = append(slices.Clip(columns), later)
		}
	}
	for i, c := range columns {
		l.columns = append(l.columns, c.Name)
		if !r.reads(t, c.Name) {
			continue
		}
		typ, err := r.typeOf(ctx, c.Type)
		if err != nil {
			return nil, err
		}
		r.addField(l, t, field{column: c.Name, index: i, label: rows.Label(c.Name)}, typ)
	}
	l.identified = !slices.ContainsFunc(l.key, func(f field) bool { return f.label == nil || f.index >= l.sent })
	return l, nil
}

// addField adds a column to the key, the row and the event time, as far as it belongs to them.
func (r *reader) addField(l *layout, t *table, f field, typ valueType) {
	f.encode = typ.encoder(l.plain)
	var declared *rows.Column
	if i := r.fields.Find(f.column); i >= 0 {
		declared = &r.fields[i]
		f.label = rows.Label(declared.Name)
	}
	if names := r.timeColumns(t); slices.ContainsFunc(names, sameColumn(f.column)) {
		part := f
		part.label = rows.Label(names[slices.IndexFunc(names, sameColumn(f.column))])
		l.time = append(l.time, part)
	}
	if declared != nil {
		f.encode, f.required = typ.encoder(!holdsText(&declared.Type)), declared.Type.NotNull
		f.normalize, f.declared = l.converter.Normalizer(&declared.Type), &declared.Type
	}
	if i := slices.Index(t.Key, f.column); i >= 0 {
		l.key[i] = f
	}
	if r.wanted(f.column) {
		l.fields = append(l.fields, f)
	}
}

// holdsText reports whether a type is a string, or an array of strings.
func holdsText(t *rows.Type) bool {
	return t.Kind == rows.String || t.Kind == rows.Array && holdsText(t.Elem)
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
	l, err := r.newLayout(ctx, t.table, columns)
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

// `record` appends a change, or a plain row, to dst.
func (l *layout) record(dst []byte, op byte, key, before, after tuple, micros int64) record {
	if l.sql != nil { // only the rows of a chunk come here
		return l.sqlRecord(dst, sqltuple.Insert, nil, after)
	}
	rec := record{start: len(dst)}
	if l.plain {
		dst = l.appendRow(dst, l.fields, after, l.rowOrigin, &rec)
	} else {
		dst = append(append(append(dst, `{"op":"`...), op), `","key":`...)
		dst = l.appendRow(dst, l.key, key, l.origin, &rec)
		dst = l.appendRow(append(dst, `,"before":`...), l.fields, before, l.rowOrigin, &rec)
		dst = l.appendRow(append(dst, `,"after":`...), l.fields, after, l.rowOrigin, &rec)
		dst = append(l.appendMoment(append(dst, `,"time":`...), micros), '}')
	}
	if l.time != nil {
		l.setTimestamp(&rec, before, after, micros)
	}
	if len(dst)-rec.start > rows.MaxRecord {
		dst, rec.err = dst[:rec.start+1<<10], rows.ErrTooLarge
	}
	if rec.err != nil {
		rec.err = rows.Reject("a row of %s: %v", l.table, rec.err)
	}
	rec.text, rec.end = dst, len(dst)
	return rec
}

// appendMoment appends the time of a change. Many changes in a row have the same time, so the layout keeps its text.
func (l *layout) appendMoment(dst []byte, micros int64) []byte {
	if l.moment == nil || l.micros != micros {
		l.moment, l.micros = rows.AppendTime(l.moment[:0], time.UnixMicro(micros), rows.Instant), micros
	}
	return append(dst, l.moment...)
}

// setTimestamp sets the event time of a record. A delete without its former row has the time of its commit.
func (l *layout) setTimestamp(rec *record, before, after tuple, micros int64) {
	row := after
	if row == nil {
		row = before
	}
	if slices.ContainsFunc(l.time, func(f field) bool { return f.absentIn(row) }) {
		rec.millis = micros / 1000
		return
	}
	var err error
	l.scratch = l.appendRow(l.scratch[:0], l.time, row, nil, rec)
	rec.millis, err = l.converter.EventTime(l.scratch, l.timeProperty)
	if rec.err == nil {
		rec.err = err
	}
}

// appendRow appends the given fields of a tuple as an object. It notes the first value that does not fit its field in `rec`.
func (l *layout) appendRow(dst []byte, fields []field, row tuple, last []byte, rec *record) []byte {
	if row == nil {
		return append(dst, "null"...)
	}
	dst = append(dst, '{')
	for i := range fields {
		f := &fields[i]
		if f.absentIn(row) {
			continue
		}
		dst = append(dst, f.label...)
		start := len(dst)
		switch v := row[f.index]; v.DataType {
		case pglogrepl.TupleDataTypeNull:
			dst = append(dst, "null"...)
		case typeJSON:
			dst = append(dst, v.Data...)
		default:
			if len(v.Data) > largestValue {
				dst, rec.err = append(dst, "null,"...), rows.ErrTooLarge
				continue
			}
			dst = f.encode(dst, v.Data)
			if l.illegible(v.Data) && rec.err == nil {
				rec.err = rows.InColumn(f.column, rows.ErrNotUTF8)
			}
		}
		if f.normalize != nil {
			dst = l.fit(dst, start, f, rec)
		}
		dst = append(dst, ',')
	}
	return rows.Close(append(dst, last...), '}')
}
