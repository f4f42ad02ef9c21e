package pgsource

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// The operations of changes, as in Debezium.
const opRead, opCreate, opUpdate, opDelete = 'r', 'c', 'u', 'd'

// A change is a record that waits to be emitted. An event gives none, one or two of them.
type change struct {
	*event
	layout *layout
	// `op` is 0 for a change that is dropped.
	op byte
	// `key` holds the key's columns. `before` and `after` may be nil.
	key, before, after tuple
	// `continued` is set if the next change belongs to the same event, so that no checkpoint may fall between them.
	continued bool
	fetched   bool
	// `moved` is set for an update of the key in a SQL job.
	moved bool
}

// receiveChanges fills r.pending with the next changes of the slot.
func (r *reader) receiveChanges(ctx context.Context, limit int, until lsn) error {
	d := r.decoder
	clear(d.events)
	clear(r.room)
	d.events, d.bytes, d.limit, d.until, d.partial = d.events[:0], 0, limit, until, false
	d.beganInside = d.current.Commit != 0
	if err := r.stream.receive(d); errors.Is(err, errDiverged) {
		return r.diverge(r.lostHistory())
	} else if mayLast(err) {
		return undecodable{err}
	} else if err != nil {
		return err
	}
	r.room = r.room[:0]
	for i := range d.events {
		r.pass(&d.events[i])
		if err := r.consumer.split(ctx, &d.events[i]); err != nil {
			return err
		}
	}
	r.pending = r.room
	for _, t := range r.tables {
		if err := r.dropUnread(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// pass notes the transaction and the partition of an event.
func (r *reader) pass(e *event) {
	t := e.table
	settled := e.in.Commit < t.Since
	if t.Reading != nil && (len(r.passed) == 0 || r.passed[len(r.passed)-1] != e.xid) {
		r.passed = append(r.passed, e.xid)
	}
	if _, known := r.shapes[t.given].Parts[e.partition]; e.partition != 0 && !known && !settled && t.partitioned() {
		r.setShape(t.given, r.shapes[t.given].withPartition(e.partition, partMark{}))
		t.Grown = true
	}
}

// appendParts completes a change from its event, and appends it. An update of the primary key becomes a delete and an insert (P7).
func (c change) appendParts(dst []change) []change {
	if c.hasFormerRow() {
		c.before = c.old
	}
	switch c.kind {
	case pglogrepl.MessageTypeInsert:
		c.op, c.key, c.after = opCreate, c.row, c.layout.padded(c.row)
	case pglogrepl.MessageTypeDelete:
		c.op, c.key = opDelete, c.old
	default:
		for i, former := range c.old {
			if c.row[i].DataType == pglogrepl.TupleDataTypeToast && former.DataType == pglogrepl.TupleDataTypeText {
				c.row[i] = former
			}
		}
		c.op, c.key, c.after = opUpdate, c.row, c.layout.padded(c.row)
		moved := func(f field) bool { return !bytes.Equal(c.old[f.index].Data, c.row[f.index].Data) }
		if c.old != nil && slices.ContainsFunc(c.layout.key, moved) {
			dst = append(dst, change{event: c.event, layout: c.layout, op: opDelete, key: c.old, before: c.before, continued: true})
			c.op, c.before = opCreate, nil
		}
	}
	return append(dst, c)
}

// dropUnread drops the pending changes that a chunk of the table has already contained, or will contain (P3). In a second reading,
// the changes of rows that were read are all kept, and so are all deletes, because the former rows are downstream.
func (r *reader) dropUnread(ctx context.Context, t *followed) error {
	if t.Reading == nil || t.Reading.Fills {
		return nil
	}
	var changes []*change
	for i := range r.pending {
		if c := &r.pending[i]; c.table == t && c.op != 0 && c.layout.illegibleKey(c.key) == "" {
			changes = append(changes, c)
		}
	}
	zones, err := r.locate(ctx, t, changes)
	if err != nil {
		return err
	}
	for i, c := range changes {
		switch seen := t.Reading.Snapshot; {
		case zones[i] == unread && (!t.Reading.Again || c.op != opDelete),
			zones[i] == inChunk && !t.Reading.Again && c.in.Commit < seen.End && seen.sees(c.xid):
			c.op = 0
		}
	}
	return nil
}

// A zone says where a key lies relative to the first reading.
type zone byte

const unread, inChunk, done zone = 0, 1, 2

// locate returns the zone of each change. The server compares the keys, because only it knows the order of all types and collations.
func (r *reader) locate(ctx context.Context, t *followed, changes []*change) ([]zone, error) {
	progress, zones := t.Reading, make([]zone, len(changes))
	if len(changes) == 0 || progress.Last == nil && !progress.Whole {
		return zones, nil
	}
	keys := make([][]string, len(changes))
	for i, c := range changes {
		keys[i] = c.layout.keyTexts(c.key)
	}
	list, _ := json.Marshal(keys) // they are strings
	args := []string{string(list)}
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
	err := r.db.each(ctx, sql, args, func(values [][]byte) { zones = append(zones, zone(values[0][0]-'0')) })
	if err == nil && len(zones) != len(changes) {
		err = errNoRow
	}
	return zones, err
}

// emitChanges moves pending changes into the batch, and advances the position past them.
func (r *reader) emitChanges(ctx context.Context, b *source.Batch, limit int) error {
	for len(r.pending) > 0 && b.Len() < limit && b.Bytes() < batchBytes {
		n := 1
		if r.pending[0].continued {
			n = 2
			r.consumer.joinMove(&r.pending[0], &r.pending[1])
		}
		if last := &r.pending[n-1]; last.op != 0 || r.pending[0].op != 0 {
			if may, err := r.mayEmit(ctx, last.in.Commit+1, b.Len() == 0); !may {
				return err
			}
		}
		if r.lacksValues(n - 1) {
			if err := r.fetchValues(ctx); err != nil {
				return err
			}
			if !r.pending[n-1].fetched {
				return nil
			}
		}
		for i := range n {
			if r.pending[i].op == 0 {
				continue
			}
			if err := r.consumer.emitChange(b, &r.pending[i]); err != nil {
				return err
			}
		}
		e := r.pending[0].event
		r.state.At, e.table.CountOf, e.table.Count = position{e.in.Commit, e.in}, e.in.Commit, e.count
		r.pending = r.pending[n:]
	}
	if len(r.pending) == 0 && !r.decoder.expects {
		r.state.At = r.decoder.at
	}
	return nil
}
