package capture

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// XID is the id of a transaction without its epoch, as the slot reports it.
type XID uint32

// Precedes compares ids that may have wrapped around.
func (x XID) Precedes(y XID) bool { return int32(x-y) < 0 }

// A Snapshot says which transactions a query has seen.
type Snapshot struct {
	// Every transaction before Min had ended. Those in Running, and those from Max on, had not.
	Min     XID   `json:"min"`
	Max     XID   `json:"max"`
	Running []XID `json:"running"`
	// End is a position in the log after the commits of all transactions that the snapshot sees.
	End LSN `json:"end"`
}

// Sees reports whether the snapshot sees a transaction that has committed.
func (s *Snapshot) Sees(x XID) bool { return x.Precedes(s.Max) && !slices.Contains(s.Running, x) }

// SnapshotQuery returns the [Snapshot] of its statement.
const SnapshotQuery = `SELECT pg_snapshot_xmin(s)::text::int8 & 4294967295 AS min, pg_snapshot_xmax(s)::text::int8 & 4294967295 AS max,
	ARRAY(SELECT x::text::int8 & 4294967295 FROM pg_snapshot_xip(s) x) AS running,
	CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_insert_lsn() END AS end
FROM pg_current_snapshot() s`

// ReadOnly is the usual access mode of a transaction.
const ReadOnly = "READ ONLY"

// `begin` starts a transaction whose queries all have the returned snapshot.
func (s *Session) begin(ctx context.Context, mode string) (*Snapshot, error) {
	if err := s.Exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ "+mode); err != nil {
		return nil, err
	}
	var seen Snapshot
	return &seen, s.Get(ctx, &seen, SnapshotQuery)
}

// GivingWay limits how long a transaction waits for one table while it holds others. It is below the default deadlock_timeout, so the
// server never resolves a deadlock with the source by failing the application's transaction.
const GivingWay = "SET LOCAL lock_timeout = '300ms'; "

// Commit ends the transaction.
func (s *Session) Commit(ctx context.Context) error { return s.Exec(ctx, "COMMIT") }

// Finish ends a transaction that has read the given tables, unless one of them was rewritten.
func (s *Session) Finish(ctx context.Context, tables ...*Table) error {
	if err := s.checkNotRewritten(ctx, tables); err != nil {
		return err
	}
	return s.Commit(ctx)
}

// checkNotRewritten returns an error if a table was rewritten after the transaction's snapshot, to which it then looks empty.
func (s *Session) checkNotRewritten(ctx context.Context, tables []*Table) error {
	const sql = "SELECT bool_or(relfilenode <> pg_relation_filenode(oid)) AS rewritten FROM pg_class WHERE oid = ANY ($1::oid[])"
	switch rewritten, err := pgquery.Value[bool](ctx, s.Get, sql, PartList(tables...)); {
	case err != nil:
		return err
	case rewritten:
		return Waiting("a table was rewritten while the source read it")
	}
	return nil
}

// MakeDurable returns once everything that a snapshot has seen is on the server's disk. With synchronous_commit off, a transaction is
// visible earlier, and a crash would take it back. If the log lags, a commit of the source's own forces it out.
func (s *Session) MakeDurable(ctx context.Context, seen *Snapshot) error {
	flushed, err := s.flushed(ctx)
	if err != nil || flushed >= seen.End {
		return err
	}
	return s.Exec(ctx, "BEGIN; SET LOCAL synchronous_commit = local; SELECT pg_logical_emit_message(true, 'holdfast', ''); COMMIT")
}

// `horizon` returns an id above those of all transactions that have written anything so far.
func (s *Session) horizon(ctx context.Context) (XID, error) {
	var row struct{ Horizon XID }
	if err := s.Exec(ctx, "BEGIN; SET LOCAL synchronous_commit = local"); err != nil {
		return 0, err
	}
	if err := s.Get(ctx, &row, "SELECT pg_current_xact_id()::text::int8 & 4294967295 AS horizon"); err != nil {
		return 0, err
	}
	return row.Horizon, s.Commit(ctx)
}
