package capture

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// The operations of changes, as in Debezium.
const (
	opRead   = 'r'
	OpCreate = 'c'
	OpUpdate = 'u'
	OpDelete = 'd'
)

// A Change is a record that waits to be emitted. An event gives none, one or two of them.
type Change struct {
	*Event
	Layout *Layout
	// Op is 0 for a change that is dropped.
	Op byte
	// Key holds the key's columns. `before` and After may be nil.
	Key, before, After Tuple
	// `continued` is set if the next change belongs to the same event, so that no checkpoint may fall between them.
	continued bool
	Fetched   bool
	// Moved is set for an update of the key, which JoinMove has made.
	Moved bool
}

// ReceiveChanges fills r.pending with the next changes of the slot.
func (r *Reader) ReceiveChanges(ctx context.Context, limit int, until LSN, p Pace) error {
	d := r.decoder
	d.Pace = p
	clear(d.events)
	clear(r.Room)
	d.events, d.bytes, d.limit, d.until, d.partial = d.events[:0], 0, limit, until, false
	d.beganInside = d.current.Commit != 0
	if err := r.stream.receive(d); errors.Is(err, errDiverged) {
		return r.diverge(r.lostHistory())
	} else if mayLast(err) {
		return undecodable{err}
	} else if err != nil {
		return err
	}
	r.Room = r.Room[:0]
	for i := range d.events {
		r.pass(&d.events[i])
		if err := r.consumer.Split(ctx, &d.events[i]); err != nil {
			return err
		}
	}
	r.Pending = r.Room
	return lists.Each(r.Tables, func(t *Followed) error { return r.dropUnread(ctx, t) })
}

// pass notes the transaction and the partition of an event.
func (r *Reader) pass(e *Event) {
	t := e.Table
	settled := e.In.Commit < t.Since
	if t.Reading != nil && (len(r.passed) == 0 || r.passed[len(r.passed)-1] != e.XID) {
		r.passed = append(r.passed, e.XID)
	}
	if _, known := r.shapes[t.Given].Parts[e.partition]; e.partition != 0 && !known && !settled && t.Partitioned() {
		r.setShape(t.Given, r.shapes[t.Given].withPartition(e.partition, partMark{}))
		t.Grown = true
	}
}

// AppendParts completes a change from its event, and appends it. An update of the primary key becomes a delete and an insert,
// because each key has its own place downstream.
func (c Change) AppendParts(dst []Change) []Change {
	if c.hasFormerRow() {
		c.before = c.Old
	}
	switch c.Kind {
	case pglogrepl.MessageTypeInsert:
		c.Op, c.Key, c.After = OpCreate, c.Row, c.Layout.padded(c.Row)
	case pglogrepl.MessageTypeDelete:
		c.Op, c.Key = OpDelete, c.Old
	default:
		for i, former := range c.Old {
			if c.Row[i].DataType == pglogrepl.TupleDataTypeToast && former.DataType == pglogrepl.TupleDataTypeText {
				c.Row[i] = former
			}
		}
		c.Op, c.Key, c.After = OpUpdate, c.Row, c.Layout.padded(c.Row)
		moved := func(f Field) bool { return !bytes.Equal(c.Old[f.Index].Data, c.Row[f.Index].Data) }
		if c.Old != nil && slices.ContainsFunc(c.Layout.Key, moved) {
			dst = append(dst, Change{Event: c.Event, Layout: c.Layout, Op: OpDelete, Key: c.Old, before: c.before, continued: true})
			c.Op, c.before = OpCreate, nil
		}
	}
	return append(dst, c)
}

// dropUnread drops the pending changes that a chunk of the table has already contained, or will contain, so that no row comes
// twice. In a second reading, the changes of rows that were read are all kept, and so are all deletes, because the former
// rows are downstream.
func (r *Reader) dropUnread(ctx context.Context, t *Followed) error {
	if t.Reading == nil || t.Reading.Fills {
		return nil
	}
	var changes []*Change
	for i := range r.Pending {
		if c := &r.Pending[i]; c.Table == t && c.Op != 0 && c.Layout.illegibleKey(c.Key) == "" {
			changes = append(changes, c)
		}
	}
	zones, err := r.locate(ctx, t, changes)
	if err != nil {
		return err
	}
	for i, c := range changes {
		switch seen := t.Reading.Snapshot; {
		case zones[i] == unread && (!t.Reading.Again || c.Op != OpDelete),
			zones[i] == inChunk && !t.Reading.Again && c.In.Commit < seen.End && seen.Sees(c.XID):
			c.Op = 0
		}
	}
	return nil
}

// A zone says where a key lies relative to the first reading.
type zone byte

const unread, inChunk, done zone = 0, 1, 2

// locate returns the zone of each change. The server compares the keys, because only it knows the order of all types and collations.
func (r *Reader) locate(ctx context.Context, t *Followed, changes []*Change) ([]zone, error) {
	progress, zones := t.Reading, make([]zone, len(changes))
	if len(changes) == 0 || progress.Last == nil && !progress.Whole {
		return zones, nil
	}
	keys := lists.Map(changes, func(c *Change) []string { return c.Layout.keyTexts(c.Key) })
	args := []string{pgquery.JSON(keys)}
	upTo := func(bound []string) string {
		if bound == nil {
			return "false"
		}
		args = append(args, bound...)
		return "NOT (" + strings.Join(t.greater(t.keyOf("k ->> %d", 0), t.keyOf("$%d", len(args)-len(bound)+1)), " OR ") + ")"
	}
	isDone, isInChunk := upTo(progress.Done), "true"
	if !progress.Whole {
		isInChunk = upTo(progress.Last)
	}
	switch {
	case progress.NewEnd:
		isInChunk += " OR NOT " + upTo(progress.End)
	case progress.End != nil:
		isDone += " OR NOT " + upTo(progress.End)
	}
	sql := fmt.Sprintf("SELECT CASE WHEN %s THEN %d WHEN %s THEN %d ELSE %d END FROM jsonb_array_elements($1) WITH ORDINALITY e (k, n) ORDER BY n",
		isDone, done, isInChunk, inChunk, unread)
	zones = zones[:0]
	err := r.DB.EachRow(ctx, RowQuery{SQL: sql, Args: args}, func(values [][]byte) { zones = append(zones, zone(values[0][0]-'0')) })
	if err == nil && len(zones) != len(changes) {
		err = ErrNoRow
	}
	return zones, err
}

// emitChanges moves pending changes into the batch, and advances the position past them.
func (r *Reader) emitChanges(ctx context.Context, b *source.Batch, limit int) error {
	for len(r.Pending) > 0 && b.Len() < limit && b.Bytes() < BatchBytes {
		n := 1
		if r.Pending[0].continued {
			n = 2
			r.consumer.JoinMove(&r.Pending[0], &r.Pending[1])
		}
		if last := &r.Pending[n-1]; last.Op != 0 || r.Pending[0].Op != 0 {
			if may, err := r.mayEmit(ctx, last.In.Commit+1, b.Len() == 0); !may {
				return err
			}
		}
		if r.lacksValues(n - 1) {
			if err := r.fetchValues(ctx); err != nil {
				return err
			}
			if !r.Pending[n-1].Fetched {
				return nil
			}
		}
		for i := range n {
			if r.Pending[i].Op == 0 {
				continue
			}
			if err := r.consumer.EmitChange(b, &r.Pending[i]); err != nil {
				return err
			}
		}
		e := r.Pending[0].Event
		r.Stored.At, e.Table.CountOf, e.Table.Count = position{e.In.Commit, e.In}, e.In.Commit, e.count
		r.Pending = r.Pending[n:]
	}
	if len(r.Pending) == 0 && !r.decoder.expects {
		r.Stored.At = r.decoder.at
	}
	return nil
}
