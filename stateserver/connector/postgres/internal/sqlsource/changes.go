package sqlsource

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"unicode/utf8"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/misfit"
)

// opClear is the operation of a TRUNCATE in a SQL job.
const opClear = 't'

// NewLayout returns the layout whose fields are the plan's columns. It is not `identified` if one is missing or has another type than now.
func (*consumer) NewLayout(_ context.Context, t *capture.Table, columns []capture.Column) (*capture.Layout, error) {
	l := &capture.Layout{Check: tableOf(t).staleColumn(), Columns: lists.Map(columns, func(c capture.Column) string { return c.Name })}
	for _, c := range planOf(t).Columns {
		i := slices.Index(l.Columns, c.Name)
		if i < 0 || columns[i].Type != t.Column(c.Name).Type {
			return l, nil
		}
		l.Fields = append(l.Fields, capture.Field{
			Column: c.Name, Index: i, Required: c.NotNull,
			BinaryUUID: columns[i].Type == pgtype.UUIDOID && c.Type.GetKind() == planv1.Kind_KIND_UUID,
			Encode:     func(dst, text []byte) []byte { return append(dst, text...) },
		})
	}
	l.Key = lists.Map(t.Key, func(name string) capture.Field { return *l.Field(name) })
	l.Identified = true
	return l, nil
}

// encode appends the record for a change of a table to dst. Either row may be nil.
func (r *consumer) encode(dst []byte, t *table, l *capture.Layout, op sqltuple.Op, old, row capture.Tuple) capture.Record {
	r.record.Op = op
	r.record.Table = t.plan.index
	r.record.Old = appendFields(r.record.Old[:0], l, old)
	r.record.New = appendFields(r.record.New[:0], l, row)
	rec := capture.Record{Start: len(dst), Text: r.record.Append(dst)}
	rec.End = len(rec.Text)
	if rec.End-rec.Start > rows.MaxRecord {
		rec.Err = t.plan.tooWide()
	}
	for i, v := range r.record.New {
		if longest := t.plan.longest[i]; longest > 0 && len(v.Text) > longest && utf8.RuneCount(v.Text) > longest {
			rec.Err = misfit.Errorf("the column %q of %s was widened, and now has a value of more than %d characters", l.Fields[i].Column, t.Name, longest)
		}
	}
	return rec
}

// tooWide returns the error for a row that does not fit into a record.
func (p *planned) tooWide() error {
	return capture.NeedsUser("the columns that are read have more than %d MiB in a row of %s; shorten or delete that row", rows.MaxRecord>>20, p.plainName())
}

func appendFields(dst []sqltuple.Field, l *capture.Layout, row capture.Tuple) []sqltuple.Field {
	for i := 0; row != nil && i < len(l.Fields); i++ {
		switch v := row[l.Fields[i].Index]; v.DataType {
		case pglogrepl.TupleDataTypeNull:
			dst = append(dst, sqltuple.Field{Presence: sqltuple.Null})
		case pglogrepl.TupleDataTypeToast:
			dst = append(dst, sqltuple.Field{Presence: sqltuple.Unchanged})
		default:
			text := v.Data
			if len(text) > rows.MaxRecord {
				text = sqltuple.StandIn(text)
			}
			dst = append(dst, sqltuple.Field{Presence: sqltuple.Present, Text: text})
		}
	}
	return dst
}

// Split implements [capture.Consumer]. A change that does not fit the plan makes the source read the table again.
func (r *consumer) Split(ctx context.Context, e *capture.Event) (err error) {
	t, c := e.Table, capture.Change{Event: e}
	r.status.pass(e.XID)
	switch {
	case e.In.Commit < t.Since || t.Reading != nil && t.Reading.Snapshot == nil && t.Reading.Last == nil: // the reading will see it
		r.Room = append(r.Room, c)
		return nil
	case e.Kind == pglogrepl.MessageTypeTruncate && t.Reading != nil:
		return r.spoil(t, "it was truncated while it was read")
	case e.Kind == pglogrepl.MessageTypeTruncate:
		c.Op = opClear
		r.Room = append(r.Room, c)
		return nil
	}
	r.status.doubts = r.status.doubts || t.Relation != e.Relation || t.Grown
	if t.Relation != e.Relation {
		if err := r.checkColumnNames(ctx, e); err != nil {
			return err
		}
	}
	if c.Layout, err = r.LayoutOf(ctx, t, e.Relation); err != nil {
		return err
	}
	if !fitsPlan(c.Layout, e) {
		return r.spoil(t, "its columns, its key or its replica identity were different for a while")
	}
	r.Room = c.AppendParts(r.Room)
	return r.checkLabels(ctx, c.Layout, e)
}

// fitsPlan reports whether an event has the plan's columns, identifies its row, and has no null where the plan allows none.
func fitsPlan(l *capture.Layout, e *capture.Event) bool {
	if !l.Keyed(e) || len(l.Key) == 0 && e.Kind != pglogrepl.MessageTypeInsert && !e.WholeOld {
		return false
	}
	for i := 0; e.Row != nil && i < len(l.Fields); i++ {
		if f := &l.Fields[i]; f.Required && e.Row[f.Index].DataType == pglogrepl.TupleDataTypeNull {
			return false
		}
	}
	return true
}

// sameValues reports whether two rows agree in the layout's fields.
func sameValues(l *capture.Layout, a, b capture.Tuple) bool {
	return !slices.ContainsFunc(l.Fields, func(f capture.Field) bool {
		return a[f.Index].DataType != b[f.Index].DataType || !bytes.Equal(a[f.Index].Data, b[f.Index].Data)
	})
}

func keyHash(l *capture.Layout, row capture.Tuple) byte {
	sum := uint32(0)
	for _, f := range l.Key {
		sum = crc32.Update(sum, crc32.IEEETable, row[f.Index].Data)
	}
	return byte(sum)
}

// JoinMove turns the delete and the insert of a changed key back into one update, if the job has the row's values under the former key.
func (r *consumer) JoinMove(from, to *capture.Change) {
	if from.Op == 0 || to.Op == 0 || to.Fetched {
		return
	}
	if from.In.Commit < r.Stored.Seen && slices.Contains(r.Stored.Fetched, keyHash(from.Layout, from.Key)) {
		return
	}
	from.Op = 0
	to.Op = capture.OpUpdate
	to.Moved = true
}

// NeedsValues implements [capture.Consumer]. The job has the values, unless the row has come from a key that the reading had not reached.
// For a later change, JoinMove may still find them there.
func (r *consumer) NeedsValues(i int) bool {
	return r.Pending[i].Op == capture.OpCreate && (i <= 1 || r.Pending[i-1].Op == 0)
}

// WithoutRow implements [capture.Consumer]. The job is held until the later change that deletes the row.
func (*consumer) WithoutRow(c *capture.Change) { c.Complete(make([][]byte, len(c.Missing()))) }

// ChunkEncoder implements [capture.Consumer]. A SQL job cannot skip a row.
func (r *consumer) ChunkEncoder(t *capture.Followed) func([]byte, capture.Tuple) (capture.Record, error) {
	described := tableOf(t.Table)
	return func(dst []byte, row capture.Tuple) (capture.Record, error) {
		if t.Current.Check != "" && row[len(row)-1].Data != nil {
			return capture.Record{Text: dst}, described.staleError(row[len(row)-1].Data)
		}
		rec := r.encode(dst, described, t.Current, sqltuple.Insert, nil, row)
		return rec, rec.Err
	}
}

// EmitChange implements [capture.Consumer].
func (r *consumer) EmitChange(b *source.Batch, c *capture.Change) error {
	if err := r.screen(c); err != nil {
		return err
	}
	r.noteChange(c.Table)
	t := tableOf(c.Table.Table)
	l, op, old := c.Layout, sqltuple.Upsert, capture.Tuple(nil)
	switch {
	case c.Op == opClear:
		r.emitRecord(b, &sqltuple.Record{Op: sqltuple.Clear, Table: t.plan.index})
		return nil
	case c.Op == capture.OpCreate:
		op = sqltuple.Insert
	case c.Op == capture.OpDelete:
		op, old = sqltuple.Delete, c.Old
	case len(l.Key) == 0 && sameValues(l, c.Old, c.Row) && !t.plan.watched:
		return nil
	case len(l.Key) == 0 || c.Moved:
		old = c.Old
	}
	if c.Fetched && !slices.Contains(r.Stored.Fetched, keyHash(l, c.Key)) {
		r.Stored.Fetched = append(r.Stored.Fetched, keyHash(l, c.Key))
	}
	rec := r.encode(r.scratch[:0], t, l, op, old, c.After)
	if rec.Err != nil && errors.As(rec.Err, new(misfit.Error)) {
		return t.plan.blame(rec.Err)
	}
	if rec.Err != nil { // the row may be shorter by now, and otherwise the reading stops the job
		return r.spoil(c.Table, "one of its changes was too large")
	}
	r.scratch = r.Append(b, rec)
	return nil
}

// emitRecord appends a record without rows to the batch.
func (r *consumer) emitRecord(b *source.Batch, rec *sqltuple.Record) {
	r.scratch = rec.Append(r.scratch[:0])
	b.Append(source.Entry{Offset: r.Stored.Offset, LeaderEpoch: -1, Value: r.scratch})
	r.Stored.Offset++
}
