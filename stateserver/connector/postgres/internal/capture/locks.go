package capture

import (
	"context"
	"strconv"
	"time"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// A separate source does not wait for the lock of one table, because the readers of all other tables would wait too (rule P30).

// LockPause is how long a separate source leaves a locked table alone.
const LockPause = 500 * time.Millisecond

// These arrays have the modes of the locks that keep a table from being read, and from being published.
const (
	againstReading    = "{AccessExclusiveLock}"
	againstPublishing = "{ShareUpdateExclusiveLock,ShareLock,ShareRowExclusiveLock,ExclusiveLock,AccessExclusiveLock}"
)

// lockersQuery prefers a process that has its lock to one that waits. Autovacuum is the only such process without a user.
const lockersQuery = `SELECT json_object_agg(relation, concat(pid) ORDER BY granted) FROM pg_locks l
WHERE locktype = 'relation' AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND relation = ANY ($1::oid[])
	AND mode = ANY ($2::text[]) AND ($3::bool OR NOT EXISTS (SELECT FROM pg_stat_activity a WHERE a.pid = l.pid AND usesysid IS NULL))`

// Lockers has the processes that lock tables, by the tables' OIDs. A prepared transaction has an empty process.
type Lockers map[uint32]string

// PublishingLockers returns the processes for which publishing some tables would wait. An ordinary autovacuum gives way within a second,
// so it counts only if `withVacuum` is set.
func (s *Session) PublishingLockers(ctx context.Context, tables []uint32, withVacuum bool) (Lockers, error) {
	return pgquery.Value[Lockers](ctx, s.Get, lockersQuery, pgquery.Array(tables), againstPublishing, strconv.FormatBool(withVacuum))
}

// Unpublished returns the OIDs of the tables that the source's publications lack.
func (r *Reader) Unpublished(ctx context.Context, tables []*Table) ([]uint32, error) {
	p, err := r.eachPublication(tables, func(p share) (publication, error) { return p.readPublication(ctx, r.DB, p.tables) })
	missing := lists.Filter(tables, func(t *Table) bool {
		_, published := p.Members[t.OID]
		return !published
	})
	return lists.Map(missing, func(t *Table) uint32 { return t.OID }), err
}

// A Lock keeps the reading of a table from continuing.
type Lock struct {
	// Table names the table or one of its partitions. Process is as in Lockers.
	Table, Process string
	seenAt         time.Time
}

// FindLock sets or clears the Lock of a table that is about to be read.
func (r *Reader) FindLock(ctx context.Context, t *Followed) error {
	lockers, err := pgquery.Value[Lockers](ctx, r.DB.Get, lockersQuery, PartList(t.Table), againstReading, "true")
	t.Lock = nil
	for _, p := range t.Parts {
		if process, locked := lockers[p.OID]; locked && t.Lock == nil {
			t.Lock = &Lock{p.Name, process, time.Now()}
		}
	}
	return err
}

// tableToRead is like UnreadTable, and passes over the tables that were just found locked.
func (r *Reader) tableToRead() *Followed {
	return lists.Find(r.Tables, func(t *Followed) bool {
		return t.Reading != nil && (t.Lock == nil || time.Since(t.Lock.seenAt) >= LockPause)
	})
}
