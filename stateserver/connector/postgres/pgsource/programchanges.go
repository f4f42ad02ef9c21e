package pgsource

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// split implements recordWriter.
func (r *programConsumer) split(ctx context.Context, e *event) (err error) {
	t, c := e.table, change{event: e}
	settled := e.in.Commit < t.Since
	t.noteWriter(e, r.shapes[t.given])
	if e.kind == pglogrepl.MessageTypeTruncate {
		if !settled && r.OnTruncate != ignore {
			return r.onGap(gapOf(gapTruncated, "the table %s was emptied with TRUNCATE, for which PostgreSQL logs no deletes of rows", t.Name))
		}
		if r.OnTruncate != ignore && (t.Reading == nil || t.Reading.Again) {
			r.noticeOnce("truncated", fmt.Sprintf("the table %s was truncated; the gap was accepted, and the removed rows stay downstream", t.Name))
		}
		r.room = append(r.room, c)
		return nil
	}
	if c.layout, err = r.layoutOf(ctx, t, e.relation); err != nil {
		return err
	}
	if !c.layout.keyed(e) {
		if !settled {
			return r.onGap(gapOf(gapKey, "a change of %s lacks its key, because the primary key or the replica identity was different then", t.Name))
		}
		r.room = append(r.room, c)
		if r.readsAgain() && (t.Reading == nil || t.Reading.Last != nil) {
			t.Reading = &reading{Again: true}
			return r.setHorizon(ctx)
		}
		return nil
	}
	r.room = c.appendParts(r.room)
	return nil
}

// emitChange implements recordWriter.
func (r *programConsumer) emitChange(b *source.Batch, c *change) error {
	if r.Emit == emitInserts && c.kind != pglogrepl.MessageTypeInsert {
		what, property, choice := "updated", "on-update", r.OnUpdate
		if c.kind == pglogrepl.MessageTypeDelete {
			what, property, choice = "deleted", "on-delete", r.OnDelete
		}
		if choice == ignore || c.in.Commit < c.table.Since {
			return nil
		}
		return r.onGap(gapOf(gapNotInserted, "a row of %s was %s, but the source emits only inserts, so results that count the row would be wrong; "+
			"read changes instead, or set the property %s=ignore", c.table.Name, what, property))
	}
	rec := c.layout.record(r.scratch[:0], c.op, c.key, c.before, c.after, c.in.Micros)
	if rec.err != nil {
		rec.err = fmt.Errorf("%w (the change stays in the WAL even if you correct the row; change the field in a new version, or skip the record, or correct "+
			"the row and %s)", rec.err, r.fromScratch(false))
	}
	r.scratch = r.emit(b, rec)
	return nil
}

// joinMove implements recordWriter. A program gets both changes (P7).
func (*programConsumer) joinMove(_, _ *change) {}

// needsValues reports whether the row may be new downstream, or the program's type cannot tell an absent value from null (P7).
func (r *programConsumer) needsValues(i int) bool {
	c := &r.pending[i]
	if r.Emit == emitInserts && c.kind != pglogrepl.MessageTypeInsert {
		return false
	}
	always := r.Unchanged == "fetch" || r.Unchanged == "auto" && r.fields != nil
	return always || c.op == opCreate || c.table.Reading != nil && c.table.Reading.Again
}

// withoutRow handles a change whose row no longer exists, so that its values are gone for good. A later change deletes the row. The
// change is dropped if a receiver would have to reject it without those values.
func (r *programConsumer) withoutRow(c *change) {
	mayBeNew := c.op == opCreate || c.table.Reading != nil
	if !slices.ContainsFunc(c.missing(), func(f field) bool { return f.required || mayBeNew && c.table.column(f.column).NotNull }) {
		return
	}
	c.op = 0
	text := fmt.Sprintf("an update of %s is left out, because it lacks a required large value, and its row has been deleted since", c.table.Name)
	if c.table.allowsFull() {
		text += fmt.Sprintf("; to get every update, run: ALTER TABLE %s REPLICA IDENTITY FULL;", c.table.Name)
	}
	r.noticeOnce("values-gone", text)
}
