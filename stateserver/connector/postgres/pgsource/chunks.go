package pgsource

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

const (
	// chunkBytes is the size at which chunks stop growing. firstChunkRows is the size of a table's first chunk.
	chunkBytes, firstChunkRows = 4 << 20, 64
	// chunkPause is the time between two tries to get a snapshot that counts.
	chunkPause = 20 * time.Millisecond
)

// A chunk holds consecutive rows of a table, until they are emitted.
type chunk struct {
	table    *followed
	snapshot *snapshot
	// `whole` is set if the table has no further rows.
	whole bool
	// `needs` is the position that joined tables must reach before the rows are emitted, or 0.
	needs lsn
	// `unsettled` counts the rows that wait for those tables. `end` is the table's last key if the reading is to stop there, or nil.
	unsettled int
	end       []string
	// `records` refer to `text`. `keys` has the values of all keys, between the offsets in keyEnds, of which the first is 0.
	records    []record
	text, keys []byte
	keyEnds    []int
	next       int
}

// keyOf returns the texts of a row's key.
func (c *chunk) keyOf(row int) (texts []string) {
	key := c.table.current.key
	ends := c.keyEnds[row*len(key):]
	for i := range key {
		texts = append(texts, key[i].textOf(c.keys[ends[i]:ends[i+1]]))
	}
	return texts
}

// nextLimit returns how many rows to ask for, after `rows` rows had the given size.
func nextLimit(rows, size, limit, most int) int {
	return max(min(4*limit, most, rows*chunkBytes/max(size, 1)), 1)
}

// unreadTable returns the first table whose reading is not complete, or nil.
func (r *reader) unreadTable() *followed {
	if i := slices.IndexFunc(r.tables, func(t *followed) bool { return t.Reading != nil }); i >= 0 {
		return r.tables[i]
	}
	return nil
}

// `awaited` returns the position that the slot must reach before the table's next chunk. Once the slot has reached that position,
// `awaited` closes the last chunk, and returns 0.
func (r *reader) awaited(t *followed) lsn {
	progress, until := t.Reading, t.Since
	if progress.Snapshot != nil {
		until = max(until, progress.Snapshot.End)
	}
	if !r.bounded() && (r.state.At.Next < until || r.decoder.expects) {
		return max(until, 1)
	}
	progress.Done, progress.Snapshot, progress.NewEnd = progress.Last, nil, false
	if progress.Whole {
		t.Reading = nil
		r.options.Logger.Info("the table has been read", "table", t.Name, "rows", progress.Rows)
		t.beginFilling()
	}
	return 0
}

// beginReading starts a transaction for reading a table. It returns nil if it gets no snapshot that counts.
func (r *reader) beginReading(ctx context.Context, db *session, t *followed) (*snapshot, error) {
	seen, err := r.beginForRows(ctx, db)
	if err != nil {
		return nil, err
	}
	if !r.counts(seen) {
		r.nextChunk = time.Now().Add(chunkPause)
		return nil, db.commit(ctx)
	}
	if t.partitioned() {
		if err := db.exec(ctx, givingWay); err != nil {
			return nil, err
		}
	}
	// The catalog is read with the same snapshot, or the rows could lack a column whose changes were dropped.
	now, err := r.rules.describe(ctx, db, t.given)
	if err != nil {
		return nil, err
	}
	if err := r.update(ctx, t, now); err != nil || !r.separate() {
		return seen, err
	}
	return seen, db.exec(ctx, "SET LOCAL plan_cache_mode = auto") // the query of the rows needs its parameters for a good plan
}

// readChunk reads the next rows of a table into r.chunk, unless it gets no snapshot that counts.
func (r *reader) readChunk(ctx context.Context, t *followed) error {
	seen, err := r.beginReading(ctx, r.db, t)
	if seen == nil || err != nil {
		return err
	}
	c := &r.chunk
	*c = chunk{snapshot: seen, records: c.records[:0], text: c.text[:0], keys: c.keys[:0], keyEnds: append(c.keyEnds[:0], 0)}
	r.joins.beginChunk(seen)
	if err := r.readRows(ctx, t); err != nil {
		return err
	}
	if err := r.limitReading(ctx, t); err != nil {
		return err
	}
	if err := r.db.finish(ctx, t); err != nil {
		return err
	}
	if !r.bounded() || c.needs != 0 {
		err = r.db.makeDurable(ctx, seen)
	}
	if err == nil {
		c.table = t
	}
	return err
}

// `counts` reports whether a snapshot sees every transaction that the source has passed. The slot can deliver a transaction before
// that transaction is visible (P3).
func (r *reader) counts(seen *snapshot) bool {
	r.passed = slices.DeleteFunc(r.passed, seen.sees)
	switch {
	case r.horizon != nil && seen.Min.precedes(*r.horizon):
		r.waits = olderTransaction(seen.Min)
	case len(r.passed) > 0:
		r.waits = invisibleTransaction(r.passed[0])
	default:
		r.waits, r.horizon = "", nil
	}
	return r.waits == ""
}

func invisibleTransaction(x xid) string {
	return fmt.Sprintf("the committed transaction %d is not visible yet, probably because it waits for a synchronous standby", x)
}

func olderTransaction(x xid) string {
	return fmt.Sprintf("the transaction %d was open when the source started, and must end first; see pg_stat_activity.backend_xid and pg_prepared_xacts", x)
}

// readRows runs the query of a chunk.
func (r *reader) readRows(ctx context.Context, t *followed) error {
	c, l, limit := &r.chunk, t.current, min(t.chunkRows, r.ChunkRows)
	row, names := l.blankRow()
	joined := len(r.joins.tables) > 0
	if joined {
		names = append(names, t.xmin())
	}
	sql := t.chunkQuery(strings.Join(names, ", "), t.Reading, limit)
	encode := r.consumer.chunkEncoder(t)
	returned, illegible := 0, ""
	var refusal error
	err := r.eachRow(ctx, t.table, rowQuery{sql, len(names), slices.Concat(t.Reading.Last, t.Reading.End), l.formats(len(names))}, func(values [][]byte) {
		returned++
		if len(c.text) > 2*chunkBytes { // the next chunk has the remaining rows
			return
		}
		if joined && !r.joins.isSettled(values[len(row)]) {
			c.needs, c.unsettled = c.snapshot.End, c.unsettled+1
		}
		row.set(values)
		if l.unchecked {
			illegible = cmp.Or(illegible, l.illegibleKey(row))
		}
		rec, err := encode(c.text, row)
		if refusal == nil {
			refusal = err
		}
		c.text, rec.text = rec.text, nil
		for i := range l.key {
			c.keys = append(c.keys, values[l.key[i].index]...)
			c.keyEnds = append(c.keyEnds, len(c.keys))
		}
		c.records = append(c.records, rec)
	})
	if err != nil {
		return inTable{err, t.Name}
	}
	if illegible != "" {
		return needsUser("a row of %s has text that is not UTF-8 in the column %q of its key; correct the row, and run `holdfast resume %s`",
			t.Name, illegible, r.spec.Owner.JobName)
	}
	if refusal != nil {
		return refusal
	}
	c.whole = returned < limit && returned == len(c.records)
	t.chunkRows = nextLimit(len(c.records), len(c.text), limit, r.ChunkRows)
	return nil
}

// emitChunk moves rows of the chunk into the batch, and advances the table's reading past them.
func (r *reader) emitChunk(b *source.Batch, limit int) {
	c, progress := &r.chunk, r.chunk.table.Reading
	for ; c.next < len(c.records) && b.Len() < limit && b.Bytes() < batchBytes; c.next++ {
		rec := c.records[c.next]
		rec.text = c.text
		r.emit(b, rec)
		progress.Rows++
	}
	if c.next > 0 {
		progress.Last = c.keyOf(c.next - 1)
	}
	if c.end != nil {
		progress.End, progress.NewEnd = c.end, true
	}
	progress.Snapshot, r.state.Seen = c.snapshot, max(r.state.Seen, c.snapshot.End)
	if c.next == len(c.records) {
		progress.Whole, c.table = c.whole, nil
	}
}
