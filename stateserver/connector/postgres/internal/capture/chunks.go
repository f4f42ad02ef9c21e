package capture

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/lists"
)

const (
	// chunkBytes is the size at which chunks stop growing. firstChunkRows is the size of a table's first chunk.
	chunkBytes, firstChunkRows = 4 << 20, 64
	// chunkPause is the time between two tries to get a snapshot that counts.
	chunkPause = 20 * time.Millisecond
)

// A chunk holds consecutive rows of a table, until they are emitted.
type chunk struct {
	table    *Followed
	snapshot *Snapshot
	// `whole` is set if the table has no further rows.
	whole bool
	// `needs` is the position that joined tables must reach before the rows are emitted, or 0.
	needs LSN
	// `unsettled` counts the rows that wait for those tables. `end` is the table's last key if the reading is to stop there, or nil.
	unsettled int
	end       []string
	// `records` refer to `text`. `keys` has the values of all keys, between the offsets in keyEnds, of which the first is 0.
	records    []Record
	text, keys []byte
	keyEnds    []int
	next       int
}

// keyOf returns the texts of a row's key.
func (c *chunk) keyOf(row int) (texts []string) {
	key := c.table.Current.Key
	ends := c.keyEnds[row*len(key):]
	for i := range key {
		texts = append(texts, key[i].TextOf(c.keys[ends[i]:ends[i+1]]))
	}
	return texts
}

// nextLimit returns how many rows to ask for, after `rows` rows had the given size.
func nextLimit(rows, size, limit, most int) int {
	return max(min(4*limit, most, rows*chunkBytes/max(size, 1)), 1)
}

// UnreadTable returns the first table whose reading is not complete, or nil.
func (r *Reader) UnreadTable() *Followed {
	return lists.Find(r.Tables, func(t *Followed) bool { return t.Reading != nil })
}

// `awaited` returns the position that the slot must reach before the table's next chunk. Once the slot has reached that position,
// `awaited` closes the last chunk, and returns 0.
func (r *Reader) awaited(t *Followed) LSN {
	progress, until := t.Reading, t.Since
	if progress.Snapshot != nil {
		until = max(until, progress.Snapshot.End)
	}
	if !r.bounded() && (r.Stored.At.Next < until || r.decoder.expects) {
		return max(until, 1)
	}
	progress.Done, progress.Snapshot, progress.NewEnd = progress.Last, nil, false
	if progress.Whole {
		t.Reading = nil
		r.Options.Logger.Info("the table has been read", "table", t.Name, "rows", progress.Rows)
		t.beginFilling()
	}
	return 0
}

// BeginReading starts a transaction for reading a table. It returns nil if it gets no snapshot that counts.
func (r *Reader) BeginReading(ctx context.Context, db *Session, t *Followed) (*Snapshot, error) {
	seen, err := db.begin(ctx, r.RowsMode)
	if err != nil {
		return nil, err
	}
	if !r.counts(seen) {
		r.nextChunk = time.Now().Add(chunkPause)
		return nil, db.Commit(ctx)
	}
	if t.Partitioned() {
		if err := db.Exec(ctx, GivingWay); err != nil {
			return nil, err
		}
	}
	// The catalog is read with the same snapshot, or the rows could lack a column whose changes were dropped.
	now, err := r.Rules.Describe(ctx, db, t.Given)
	if err != nil {
		return nil, err
	}
	if err := r.update(ctx, t, now); err != nil || !r.Separate {
		return seen, err
	}
	// The query of the rows needs its parameters for a good plan. A lock may have come after FindLock.
	return seen, db.Exec(ctx, GivingWay+"SET LOCAL plan_cache_mode = auto")
}

// ReadChunk reads the next rows of a table into r.chunk, unless it gets no snapshot that counts.
func (r *Reader) ReadChunk(ctx context.Context, t *Followed) (err error) {
	db, seen := r.frozen.db, r.frozen.seen
	if !r.bounded() {
		db = r.DB
		seen, err = r.BeginReading(ctx, db, t)
	}
	if seen == nil || err != nil {
		return err
	}
	c := &r.chunk
	*c = chunk{snapshot: seen, records: c.records[:0], text: c.text[:0], keys: c.keys[:0], keyEnds: append(c.keyEnds[:0], 0)}
	r.joins.beginChunk(seen)
	if err := r.readRows(ctx, db, t); err != nil {
		return err
	}
	if !r.bounded() {
		if err := r.limitReading(ctx, t); err != nil {
			return err
		}
		if err := db.Finish(ctx, t.Table); err != nil {
			return err
		}
	}
	if !r.bounded() || c.needs != 0 {
		err = r.DB.MakeDurable(ctx, seen)
	}
	if err == nil {
		c.table = t
	}
	return err
}

// `counts` reports whether a snapshot sees every transaction that the source has passed. The slot can deliver a transaction before
// that transaction is visible.
func (r *Reader) counts(seen *Snapshot) bool {
	r.passed = slices.DeleteFunc(r.passed, seen.Sees)
	switch {
	case r.horizon != nil && seen.Min.Precedes(*r.horizon):
		r.Waits = olderTransaction(seen.Min)
	case len(r.passed) > 0:
		r.Waits = InvisibleTransaction(r.passed[0])
	default:
		r.Waits, r.horizon = "", nil
	}
	return r.Waits == ""
}

// InvisibleTransaction explains a wait for a commit that the slot has delivered, and that queries do not see.
func InvisibleTransaction(x XID) string {
	return fmt.Sprintf("the committed transaction %d is not visible yet, probably because it waits for a synchronous standby", x)
}

func olderTransaction(x XID) string {
	return fmt.Sprintf("the transaction %d was open when the source started, and must end first; see pg_stat_activity.backend_xid and pg_prepared_xacts", x)
}

// readRows runs the query of a chunk.
func (r *Reader) readRows(ctx context.Context, db *Session, t *Followed) error {
	c, l, limit := &r.chunk, t.Current, min(t.chunkRows, r.ChunkRows)
	row, names := l.BlankRow()
	joined := r.IsJoined()
	if joined {
		names = append(names, t.xmin())
	}
	sql := t.ChunkQuery(strings.Join(names, ", "), t.Reading, limit)
	encode := r.consumer.ChunkEncoder(t)
	returned, illegible := 0, ""
	var refusal error
	err := r.Rules.QueryRows(ctx, db, t.Table, RowQuery{sql, len(names), slices.Concat(t.Reading.Last, t.Reading.End), l.Formats(len(names))}, func(values [][]byte) {
		returned++
		if len(c.text) > 2*chunkBytes { // the next chunk has the remaining rows
			return
		}
		if joined && !r.joins.isSettled(values[len(row)]) {
			c.needs, c.unsettled = c.snapshot.End, c.unsettled+1
		}
		row.Set(values)
		if l.unchecked {
			illegible = cmp.Or(illegible, l.illegibleKey(row))
		}
		rec, err := encode(c.text, row)
		if refusal == nil {
			refusal = err
		}
		c.text, rec.Text = rec.Text, nil
		for i := range l.Key {
			c.keys = append(c.keys, values[l.Key[i].Index]...)
			c.keyEnds = append(c.keyEnds, len(c.keys))
		}
		c.records = append(c.records, rec)
	})
	if err != nil {
		return InTable{err, t.Name}
	}
	if illegible != "" {
		return NeedsUser("a row of %s has text that is not UTF-8 in the column %q of its key; correct the row, and run `holdfast resume %s`",
			t.Name, illegible, r.Spec.Owner.JobName)
	}
	if refusal != nil {
		return refusal
	}
	c.whole = returned < limit && returned == len(c.records)
	t.chunkRows = nextLimit(len(c.records), len(c.text), limit, r.ChunkRows)
	return nil
}

// emitChunk moves rows of the chunk into the batch, and advances the table's reading past them.
func (r *Reader) emitChunk(b *source.Batch, limit int) {
	c, progress := &r.chunk, r.chunk.table.Reading
	for ; c.next < len(c.records) && b.Len() < limit && b.Bytes() < BatchBytes; c.next++ {
		rec := c.records[c.next]
		rec.Text = c.text
		r.Append(b, rec)
		progress.Rows++
	}
	if c.next > 0 {
		progress.Last = c.keyOf(c.next - 1)
	}
	if c.end != nil {
		progress.End, progress.NewEnd = c.end, true
	}
	progress.Snapshot, r.Stored.Seen = c.snapshot, max(r.Stored.Seen, c.snapshot.End)
	if c.next == len(c.records) {
		progress.Whole, c.table = c.whole, nil
	}
}

// HasChunk reports whether rows of a chunk wait to be emitted.
func (r *Reader) HasChunk() bool { return r.chunk.table != nil }
