package capture

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

const (
	// announceEvery limits how often the source of a table announces its position, and how often a waiting source asks for it.
	announceEvery = 50 * time.Millisecond
	// longHold is how long records wait for a table before the reader reports that.
	longHold = 2 * time.Second
)

// `joins` makes the records of a source wait until each joined table has caught up with those records.
type joins struct {
	tables []*joinedTable
	// The joins have all changes of those tables that committed before `reached`. `slowest` is the source that sets this bound.
	reached LSN
	slowest string
	// heldSince is when records began to wait, or zero.
	heldSince time.Time
	// All transactions before `settled` have committed before `reached`. The snapshot `unsettled` gives the next such bound. Either may
	// be nil.
	settled   *XID
	unsettled *Snapshot

	// `awaited` is set if another source waits for this one. `announced` is the position that the session shows.
	awaited     bool
	announced   LSN
	announcedAt time.Time
}

// A joinedTable is the source of a table.
type joinedTable struct {
	owner connector.Owner
	// `here` is set once that source is known to read this source's database.
	here bool
}

// findJoins looks up the source's part in the joins of its job. That part changes when the cluster's version rises.
func (r *Reader) findJoins() {
	if r.Spec.Joins == nil {
		return
	}
	found := r.Spec.Joins(r.Options.JobID)
	r.joins.awaited = found.Awaited
	for _, spec := range found.Tables {
		if !slices.ContainsFunc(r.joins.tables, func(t *joinedTable) bool { return t.owner == spec.Owner }) {
			r.joins.tables = append(r.joins.tables, &joinedTable{spec.Owner, placeOf(spec) == r.Database.Place()})
		}
	}
}

// IsJoined reports whether records may have to wait for another source.
func (r *Reader) IsJoined() bool { return len(r.joins.tables) > 0 }

// placeOf returns the database of another source, or "" if its properties are not valid.
func placeOf(spec connector.Spec) string {
	database, err := postgres.Login{URL: spec.Properties["url"], User: spec.Properties["username"]}.Parse()
	if err != nil {
		return ""
	}
	return database.Place()
}

// announcement returns the text before the position in the application_name of a source. The source's whole name would leave no room.
func announcement(o connector.Owner) string { return fmt.Sprintf("holdfast_%x joined ", HashOf(o)) }

// announce shows the position before which the joins have all changes. Checkpoints of the job are aligned, so that is the position in
// the newest completed one. If the source has emitted nothing since, it is the current position.
func (r *Reader) announce(ctx context.Context) error {
	j := &r.joins
	if !j.awaited || time.Since(j.announcedAt) < announceEvery {
		return nil
	}
	at, offset := LSN(0), r.Options.Splits[0].StartOffset
	if c := r.committed.Load(); c != nil && c.epoch == r.Stored.Epoch {
		at, offset = c.next, c.offset
	}
	if offset == r.Stored.Offset {
		at = r.Stored.At.Next
	}
	if at <= j.announced {
		return nil
	}
	j.announced, j.announcedAt = at, time.Now()
	return r.DB.Exec(ctx, fmt.Sprintf("SET application_name = '%s%s'", announcement(r.Spec.Owner), at))
}

// announcedQuery returns null if no source announces a position. Every user may see the application_name of other users.
const announcedQuery = `SELECT max(substring(application_name FROM '^' || $1 || '([0-9A-F]{1,8}/[0-9A-F]{1,8})$')::pg_lsn) AS announced,
	pg_current_wal_insert_lsn() AS now FROM pg_stat_activity WHERE datname = current_database()`

// mayEmit reports whether the joins have all changes of their tables that committed before the given position. If they do not, and
// `pauses` is set, it returns only when it is time to ask again.
func (r *Reader) mayEmit(ctx context.Context, needs LSN, pauses bool) (bool, error) {
	j := &r.joins
	if len(j.tables) > 0 && needs > j.reached {
		if err := j.ask(ctx, r.DB); err != nil {
			return false, err
		}
	}
	if len(j.tables) == 0 || needs <= j.reached {
		j.heldSince = time.Time{}
		return true, nil
	}
	if j.heldSince.IsZero() {
		j.heldSince = time.Now()
	}
	if !pauses {
		return false, nil
	}
	return false, backoff.Sleep(ctx, announceEvery)
}

// `ask` reads the positions of the tables' sources. A source of another database holds nothing back.
func (j *joins) ask(ctx context.Context, db *Session) error {
	least := LSN(math.MaxUint64)
	for _, t := range j.tables {
		var row struct{ Announced, Now LSN }
		if err := db.Get(ctx, &row, announcedQuery, announcement(t.owner)); err != nil {
			return err
		}
		t.here = t.here || row.Announced != 0 // its URL may have another name for the server
		at := row.Now
		if t.here {
			at = row.Announced
		}
		if at < least {
			least, j.slowest = at, t.owner.OperatorUID
		}
	}
	j.reached = max(j.reached, least)
	return nil
}

// beginChunk notes the snapshot of a chunk. Once the tables have passed that snapshot, older rows need not wait any more.
func (j *joins) beginChunk(seen *Snapshot) {
	if j.unsettled != nil && j.unsettled.End <= j.reached {
		j.settled, j.unsettled = &j.unsettled.Min, nil
	}
	if j.unsettled == nil {
		j.unsettled = seen
	}
}

// isSettled reports whether the tables are known to be as new as a row, given the text of the row's xmin.
func (j *joins) isSettled(xmin []byte) bool {
	id, err := strconv.ParseUint(string(xmin), 10, 32)
	return err == nil && j.settled != nil && XID(id).Precedes(*j.settled)
}

// limitReading ends a reading at the table's last key once the current chunk has mostly new rows. Each such chunk waits for a checkpoint,
// so the reading would never reach the end of a table that grows quickly. The query runs in the chunk's snapshot.
func (r *Reader) limitReading(ctx context.Context, t *Followed) error {
	c := &r.chunk
	if c.whole || t.Reading.End != nil || r.joins.settled == nil || 2*c.unsettled <= len(c.records) {
		return nil
	}
	sql := fmt.Sprintf("SELECT %s FROM %s ORDER BY %s DESC LIMIT 1", t.keyList(), t.Alone(), strings.Join(t.keyColumns(), " DESC, "))
	return r.DB.EachRow(ctx, RowQuery{SQL: sql}, func(values [][]byte) {
		if !slices.ContainsFunc(values, t.Current.illegible) { // otherwise the state cannot hold this key
			c.end = lists.Map(values, func(v []byte) string { return string(v) })
		}
	})
}

// `waits` says for which table records have waited for long, or returns "".
func (j *joins) waits() string {
	if j.heldSince.IsZero() || time.Since(j.heldSince) < longHold {
		return ""
	}
	return fmt.Sprintf("its rows are joined with a table, whose source %s must first pass their transaction and take a checkpoint", j.slowest)
}
