package pgsource

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"slices"
	"unicode/utf8"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/rows"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// opClear is the operation of a TRUNCATE in a SQL job.
const opClear = 't'

// newLayout returns the layout whose fields are the plan's columns. It is not `identified` if one is missing or has another type than now.
func (*sqlConsumer) newLayout(_ context.Context, t *table, columns []column) (*layout, error) {
	l := &layout{sent: len(columns), table: t.Name, sql: &sqltuple.Record{Table: t.plan.index}, check: t.staleColumn()}
	for _, c := range columns {
		l.columns = append(l.columns, c.Name)
	}
	for _, c := range t.plan.Columns {
		i := slices.Index(l.columns, c.Name)
		if i < 0 || columns[i].Type != t.column(c.Name).Type {
			return l, nil
		}
		l.fields = append(l.fields, field{
			column: c.Name, index: i, required: c.NotNull, longest: varcharLength(c.Type),
			binaryUUID: columns[i].Type == pgtype.UUIDOID && c.Type.GetKind() == planv1.Kind_KIND_UUID,
			encode:     func(dst, text []byte) []byte { return append(dst, text...) },
		})
	}
	for _, name := range t.Key {
		l.key = append(l.key, *l.field(name))
	}
	l.identified = true
	return l, nil
}

// formats returns the formats in which a chunk should have its columns. The server is slow to print a uuid.
func (l *layout) formats(columns int) []int16 {
	formats := make([]int16, columns)
	for _, f := range l.fields {
		if f.binaryUUID {
			formats[f.index] = pgtype.BinaryFormatCode
		}
	}
	return formats
}

// textOf returns a value of a chunk as a text that the server can read.
func (f *field) textOf(v []byte) string {
	if f.binaryUUID && len(v) == sqltuple.UUIDBytes {
		return hex.EncodeToString(v)
	}
	return string(v)
}

// sqlRecord appends a record of a SQL job to dst. Either row may be nil.
func (l *layout) sqlRecord(dst []byte, op sqltuple.Op, old, row tuple) record {
	l.sql.Op = op
	l.sql.Old = l.appendFields(l.sql.Old[:0], old)
	l.sql.New = l.appendFields(l.sql.New[:0], row)
	rec := record{start: len(dst), text: l.sql.Append(dst)}
	rec.end = len(rec.text)
	if rec.end-rec.start > rows.MaxRecord {
		rec.err = needsUser("the columns that the job uses have more than %d MiB in a row of %s; shorten or delete that row and resume the job, "+
			"or leave the column out and submit the query with --rebuild", rows.MaxRecord>>20, l.table)
	}
	for i, v := range l.sql.New {
		if f := &l.fields[i]; f.longest > 0 && len(v.Text) > f.longest && utf8.RuneCount(v.Text) > f.longest {
			rec.err = outgrown{needsRebuild("the column %q of %s was widened, and now has a value of more than %d characters", f.column, l.table, f.longest)}
		}
	}
	return rec
}

// `outgrown` says that a value does not fit the type that its column had when the job was planned.
type outgrown struct{ error }

func (e outgrown) Unwrap() error { return e.error }

func (l *layout) appendFields(dst []sqltuple.Field, row tuple) []sqltuple.Field {
	for i := 0; row != nil && i < len(l.fields); i++ {
		switch v := row[l.fields[i].index]; v.DataType {
		case pglogrepl.TupleDataTypeNull:
			dst = append(dst, sqltuple.Field{Presence: sqltuple.Null})
		case pglogrepl.TupleDataTypeToast:
			dst = append(dst, sqltuple.Field{Presence: sqltuple.Unchanged})
		default:
			dst = append(dst, sqltuple.Field{Presence: sqltuple.Present, Text: v.Data})
		}
	}
	return dst
}

// split implements recordWriter. A change that does not fit the plan makes the source read the table again.
func (r *sqlConsumer) split(ctx context.Context, e *event) (err error) {
	t, c := e.table, change{event: e}
	r.status.pass(e.xid)
	switch {
	case e.in.Commit < t.Since || t.Reading != nil && t.Reading.Snapshot == nil && t.Reading.Last == nil: // the reading will see it
		r.room = append(r.room, c)
		return nil
	case e.kind == pglogrepl.MessageTypeTruncate && t.Reading != nil:
		return r.spoil(t, "it was truncated while it was read")
	case e.kind == pglogrepl.MessageTypeTruncate:
		c.op = opClear
		r.room = append(r.room, c)
		return nil
	}
	r.status.doubts = r.status.doubts || t.relation != e.relation || t.Grown
	if t.relation != e.relation {
		if err := r.checkColumnNames(ctx, e); err != nil {
			return err
		}
	}
	if c.layout, err = r.layoutOf(ctx, t, e.relation); err != nil {
		return err
	}
	if !c.layout.fitsPlan(e) {
		return r.spoil(t, "its columns, its key or its replica identity were different for a while")
	}
	r.room = c.appendParts(r.room)
	return r.checkLabels(ctx, c.layout, e)
}

// fitsPlan reports whether an event has the plan's columns, identifies its row, and has no null where the plan allows none.
func (l *layout) fitsPlan(e *event) bool {
	if !l.keyed(e) || len(l.key) == 0 && e.kind != pglogrepl.MessageTypeInsert && !e.wholeOld {
		return false
	}
	for i := 0; e.row != nil && i < len(l.fields); i++ {
		if f := &l.fields[i]; f.required && e.row[f.index].DataType == pglogrepl.TupleDataTypeNull {
			return false
		}
	}
	return true
}

// sameValues reports whether two rows agree in the layout's fields.
func (l *layout) sameValues(a, b tuple) bool {
	return !slices.ContainsFunc(l.fields, func(f field) bool {
		return a[f.index].DataType != b[f.index].DataType || !bytes.Equal(a[f.index].Data, b[f.index].Data)
	})
}

func (l *layout) keyHash(row tuple) byte {
	sum := uint32(0)
	for _, f := range l.key {
		sum = crc32.Update(sum, crc32.IEEETable, row[f.index].Data)
	}
	return byte(sum)
}

// joinMove turns the delete and the insert of a changed key back into one update, if the job has the row's values under the former key.
func (r *sqlConsumer) joinMove(from, to *change) {
	if from.op == 0 || to.op == 0 || to.fetched {
		return
	}
	if from.in.Commit < r.state.Seen && slices.Contains(r.state.Fetched, from.layout.keyHash(from.key)) {
		return
	}
	from.op = 0
	to.op = opUpdate
	to.moved = true
}

// needsValues implements recordWriter. The job has the values, unless the row has come from a key that the reading had not reached.
// For a later change, joinMove may still find them there.
func (r *sqlConsumer) needsValues(i int) bool {
	return r.pending[i].op == opCreate && (i <= 1 || r.pending[i-1].op == 0)
}

// withoutRow implements recordWriter. The job is held until the later change that deletes the row.
func (*sqlConsumer) withoutRow(c *change) { c.complete(make([][]byte, len(c.missing()))) }

// chunkEncoder implements recordWriter. A SQL job cannot skip a row.
func (*sqlConsumer) chunkEncoder(t *followed) func([]byte, tuple) (record, error) {
	return func(dst []byte, row tuple) (record, error) {
		if t.current.check != "" && row[len(row)-1].Data != nil {
			return record{text: dst}, t.staleError(row[len(row)-1].Data)
		}
		rec := t.current.sqlRecord(dst, sqltuple.Insert, nil, row)
		return rec, rec.err
	}
}

// emitChange implements recordWriter.
func (r *sqlConsumer) emitChange(b *source.Batch, c *change) error {
	r.noteChange(c.table)
	l, op, old := c.layout, sqltuple.Upsert, tuple(nil)
	switch {
	case c.op == opClear:
		r.emitRecord(b, &sqltuple.Record{Op: sqltuple.Clear, Table: c.table.plan.index})
		return nil
	case c.op == opCreate:
		op = sqltuple.Insert
	case c.op == opDelete:
		op, old = sqltuple.Delete, c.old
	case len(l.key) == 0 && l.sameValues(c.old, c.row) && !c.table.plan.watched:
		return nil
	case len(l.key) == 0 || c.moved:
		old = c.old
	}
	if c.fetched && !slices.Contains(r.state.Fetched, l.keyHash(c.key)) {
		r.state.Fetched = append(r.state.Fetched, l.keyHash(c.key))
	}
	rec := l.sqlRecord(r.scratch[:0], op, old, c.after)
	if rec.err != nil && errors.As(rec.err, new(outgrown)) {
		return c.table.plan.blame(rec.err)
	}
	if rec.err != nil { // the row may be shorter by now, and otherwise the reading stops the job
		return r.spoil(c.table, "one of its changes was too large")
	}
	r.scratch = r.emit(b, rec)
	return nil
}

// emitRecord appends a record without rows to the batch.
func (r *sqlConsumer) emitRecord(b *source.Batch, rec *sqltuple.Record) {
	text := rec.Append(r.scratch[:0])
	r.scratch = text
	b.Append(source.Entry{Offset: r.state.Offset, LeaderEpoch: -1, Value: text})
	r.state.Offset++
}
