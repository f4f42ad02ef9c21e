package capture

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Split implements [Consumer].
func (r *programConsumer) Split(ctx context.Context, e *Event) (err error) {
	t, c := e.Table, Change{Event: e}
	settled := e.In.Commit < t.Since
	t.noteWriter(e, r.shapes[t.Given])
	if e.Kind == pglogrepl.MessageTypeTruncate {
		if !settled && r.OnTruncate != Ignore {
			return r.OnGap(GapOf(gapTruncated, "the table %s was emptied with TRUNCATE, for which PostgreSQL logs no deletes of rows", t.Name))
		}
		if r.OnTruncate != Ignore && (t.Reading == nil || t.Reading.Again) {
			r.noticeOnce("truncated", fmt.Sprintf("the table %s was truncated; the gap was accepted, and the removed rows stay downstream", t.Name))
		}
		r.Room = append(r.Room, c)
		return nil
	}
	if c.Layout, err = r.LayoutOf(ctx, t, e.Relation); err != nil {
		return err
	}
	if !c.Layout.Keyed(e) {
		if !settled {
			return r.OnGap(GapOf(gapKey, "a change of %s lacks its key, because the primary key or the replica identity was different then", t.Name))
		}
		r.Room = append(r.Room, c)
		if r.readsAgain() && (t.Reading == nil || t.Reading.Last != nil) {
			t.Reading = &Reading{Again: true}
			return r.setHorizon(ctx)
		}
		return nil
	}
	r.Room = c.AppendParts(r.Room)
	return nil
}

// EmitChange implements [Consumer].
func (r *programConsumer) EmitChange(b *source.Batch, c *Change) error {
	if r.Emit == EmitInserts && c.Kind != pglogrepl.MessageTypeInsert {
		what, property, choice := "updated", "on-update", r.OnUpdate
		if c.Kind == pglogrepl.MessageTypeDelete {
			what, property, choice = "deleted", "on-delete", r.OnDelete
		}
		if choice == Ignore || c.In.Commit < c.Table.Since {
			return nil
		}
		return r.OnGap(GapOf(GapNotInserted, "a row of %s was %s, but the source emits only inserts, so results that count the row would be wrong; "+
			"read changes instead, or set the property %s=ignore", c.Table.Name, what, property))
	}
	rec := c.Layout.record(r.scratch[:0], c.Op, c.Key, c.before, c.After, c.In.Micros)
	if rec.Err != nil {
		rec.Err = fmt.Errorf("%w (the change stays in the WAL even if you correct the row; change the field in a new version, or skip the record, or correct "+
			"the row and %s)", rec.Err, r.fromScratch(false))
	}
	r.scratch = r.Append(b, rec)
	return nil
}

// JoinMove implements [Consumer]. A program gets both changes, because it may key its state by the row's key.
func (*programConsumer) JoinMove(_, _ *Change) {}

// NeedsValues reports whether the row may be new downstream, or the program's type cannot tell an absent value from null.
func (r *programConsumer) NeedsValues(i int) bool {
	c := &r.Pending[i]
	if r.Emit == EmitInserts && c.Kind != pglogrepl.MessageTypeInsert {
		return false
	}
	always := r.Unchanged == "fetch" || r.Unchanged == "auto" && (r.fields != nil || r.isFiltered)
	return always || c.Op == OpCreate || c.Table.Reading != nil && c.Table.Reading.Again
}

// WithoutRow handles a change whose row no longer exists, so that its values are gone for good. A later change deletes the row. The
// change is dropped if a receiver would have to reject it without those values.
func (r *programConsumer) WithoutRow(c *Change) {
	mayBeNew := c.Op == OpCreate || r.isFiltered || c.Table.Reading != nil
	if !slices.ContainsFunc(c.Missing(), func(f Field) bool { return f.Required || mayBeNew && c.Table.Column(f.Column).NotNull }) {
		return
	}
	c.Op = 0
	text := fmt.Sprintf("an update of %s is left out, because it lacks a required large value, and its row has been deleted since", c.Table.Name)
	if c.Table.allowsFull() {
		text += fmt.Sprintf("; to get every update, run: ALTER TABLE %s REPLICA IDENTITY FULL;", c.Table.Name)
	}
	r.noticeOnce("values-gone", text)
}
