package pgsource

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// xid is the id of a transaction without its epoch, as the slot reports it.
type xid uint32

// `precedes` compares ids that may have wrapped around.
func (x xid) precedes(y xid) bool { return int32(x-y) < 0 }

// A snapshot says which transactions a query has seen.
type snapshot struct {
	// Every transaction before Min had ended. Those in Running, and those from Max on, had not.
	Min     xid   `json:"min"`
	Max     xid   `json:"max"`
	Running []xid `json:"running"`
	// End is a position in the log after the commits of all transactions that the snapshot sees.
	End lsn `json:"end"`
}

// `sees` reports whether the snapshot sees a transaction that has committed.
func (s *snapshot) sees(x xid) bool { return x.precedes(s.Max) && !slices.Contains(s.Running, x) }

const snapshotQuery = `SELECT pg_snapshot_xmin(s)::text::int8 & 4294967295 AS min, pg_snapshot_xmax(s)::text::int8 & 4294967295 AS max,
	ARRAY(SELECT x::text::int8 & 4294967295 FROM pg_snapshot_xip(s) x) AS running,
	CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_insert_lsn() END AS end
FROM pg_current_snapshot() s`

// `begin` starts a transaction whose queries all have the returned snapshot.
func (s *session) begin(ctx context.Context) (*snapshot, error) {
	return s.beginIn(ctx, "READ ONLY")
}

func (s *session) beginIn(ctx context.Context, mode string) (*snapshot, error) {
	if err := s.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ "+mode); err != nil {
		return nil, err
	}
	var seen snapshot
	return &seen, s.get(ctx, &seen, snapshotQuery)
}

// givingWay limits how long a transaction waits for one table while it holds others. It is below the default deadlock_timeout, so the
// server never resolves a deadlock with the source by failing the application's transaction.
const givingWay = "SET LOCAL lock_timeout = '300ms'; "

func (s *session) commit(ctx context.Context) error { return s.exec(ctx, "COMMIT") }

// finish ends a transaction that has read the given tables. To an older snapshot, a table that has been rewritten looks empty, so that is
// an error.
func (s *session) finish(ctx context.Context, tables ...*followed) error {
	var oids []string
	for _, t := range tables {
		for _, p := range t.Parts {
			oids = append(oids, fmt.Sprint(p.OID))
		}
	}
	var row struct{ Rewritten bool }
	const sql = "SELECT bool_or(relfilenode <> pg_relation_filenode(oid)) AS rewritten FROM pg_class WHERE oid = ANY ($1::oid[])"
	if err := s.get(ctx, &row, sql, "{"+strings.Join(oids, ",")+"}"); err != nil {
		return err
	}
	if row.Rewritten {
		return waiting("a table was rewritten while the source read it")
	}
	return s.commit(ctx)
}

// makeDurable returns once everything that a snapshot has seen is on the server's disk. With synchronous_commit off, a transaction is
// visible earlier, and a crash would take it back. If the log lags, a commit of the source's own forces it out.
func (s *session) makeDurable(ctx context.Context, seen *snapshot) error {
	flushed, err := s.flushed(ctx)
	if err != nil || flushed >= seen.End {
		return err
	}
	return s.exec(ctx, "BEGIN; SET LOCAL synchronous_commit = local; SELECT pg_logical_emit_message(true, 'holdfast', ''); COMMIT")
}

// `horizon` returns an id above those of all transactions that have written anything so far.
func (s *session) horizon(ctx context.Context) (xid, error) {
	var row struct{ Horizon xid }
	if err := s.exec(ctx, "BEGIN; SET LOCAL synchronous_commit = local"); err != nil {
		return 0, err
	}
	if err := s.get(ctx, &row, "SELECT pg_current_xact_id()::text::int8 & 4294967295 AS horizon"); err != nil {
		return 0, err
	}
	return row.Horizon, s.commit(ctx)
}
