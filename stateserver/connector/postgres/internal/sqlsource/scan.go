package sqlsource

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// scanLimits lets a scan take as long as the job needs, unless the job takes no row for minutes.
const scanLimits = `SET tcp_user_timeout = '5min'; SET idle_in_transaction_session_timeout = '5min';
	SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout')`

// guardLoop ends the server's process with the given id once a statement waits for one of its locks, because all later writes would wait
// for that statement. The loop runs in the server, so it also works while the job is stalled or frozen, and ends with the scan's transaction.
const guardLoop = `SET LOCAL ROLE NONE;
SELECT set_config(name, '0', true) FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout');
DO $$ BEGIN
	WHILE EXISTS (SELECT FROM pg_locks WHERE pid = %d) LOOP
		PERFORM pg_terminate_backend(%[1]d) FROM pg_locks WHERE NOT granted AND locktype = 'relation' AND %[1]d = ANY (pg_blocking_pids(pid));
		PERFORM pg_sleep(0.1);
	END LOOP;
END $$`

// A scan reads a table as one chunk, with one query on a connection of its own. The slot waits meanwhile, and the
// reader's connection runs guardLoop.
type scan struct {
	db *capture.Session
	// `rows` is nil until the scan has a snapshot that counts.
	rows  *pgconn.ResultReader
	table *capture.Followed
	// `proxied` is set if the query runs as the table's owner.
	proxied bool
	// lastKey has the key of the last emitted row, once hasKey is set.
	lastKey [][]byte
	hasKey  bool
}

// beginScan starts the query for all rows of a table, unless it gets no snapshot that counts.
func (r *consumer) beginScan(ctx context.Context, t *capture.Followed) (err error) {
	s := &r.scan
	if s.db == nil {
		if s.db, err = r.Dial(ctx, scanLimits); err != nil {
			return err
		}
	}
	seen, err := r.BeginReading(ctx, s.db, t)
	if seen == nil || err != nil {
		return err
	}
	if err := r.DB.MakeDurable(ctx, seen); err != nil {
		return err
	}
	var process struct{ PID int }
	if err := s.db.Get(ctx, &process, "SELECT pg_backend_pid() AS pid"); err != nil {
		return err
	}
	if err := r.DB.Start(fmt.Sprintf(guardLoop, process.PID)); err != nil {
		return err
	}
	_, names := t.Current.BlankRow()
	sql, patience := fmt.Sprintf("SELECT %s FROM %s", strings.Join(names, ", "), t.Alone()), capture.QueryTimeout
	formats := t.Current.Formats(len(names))
	if len(t.Key) > 0 {
		patience = time.Hour // it sorts all rows before it returns the first
		sql = t.ChunkQuery(strings.Join(names, ", "), t.Reading, math.MaxInt)
		if err := s.db.Exec(ctx, sortingPlan); err != nil {
			return err
		}
	}
	s.proxied = r.rules.proxyRole(t.Table) != ""
	if s.proxied {
		patience = time.Hour // it reads all rows before it returns the first
		formats = nil
		if sql, err = asRole(ctx, s.db, r.rules.proxyRole(t.Table), capture.RowQuery{SQL: sql, Width: len(names)}); err != nil {
			return err
		}
	}
	defer s.watch(ctx, patience)()
	s.rows = s.db.Conn.ExecParams(context.Background(), sql, pgquery.Parameters(slices.Concat(t.Reading.Last, t.Reading.End)...), nil, nil, formats)
	s.lastKey = make([][]byte, len(t.Key))
	s.table = t
	t.Reading.Snapshot = seen
	r.Stored.Seen = max(r.Stored.Seen, seen.End)
	return nil
}

// `watch` ends the scan's connection if ctx ends or the server is silent, until its result is called. The query outlives each poll's context.
func (s *scan) watch(ctx context.Context, patience time.Duration) (stop func()) {
	conn := s.db.Conn.Conn()
	end := func() { _ = conn.Close() } // the query then fails
	timer := time.AfterFunc(patience, end)
	release := context.AfterFunc(ctx, end)
	return func() {
		timer.Stop()
		release()
	}
}

// emitScan moves the next rows of the scan into the batch.
func (r *consumer) emitScan(ctx context.Context, b *source.Batch, limit int) error {
	s := &r.scan
	defer s.watch(ctx, capture.QueryTimeout)()
	defer s.storeKey()
	row, _ := s.table.Current.BlankRow()
	encode := r.ChunkEncoder(s.table)
	for b.Len() < limit && b.Bytes() < capture.BatchBytes {
		if !s.rows.NextRow() {
			if err := s.finish(ctx); err != nil {
				return err
			}
			return awaitIdle(ctx, r.DB)
		}
		row.Set(s.rows.Values())
		rec, err := encode(r.scratch[:0], row)
		if err != nil {
			return err
		}
		r.scratch = r.Append(b, rec)
		s.noteKey(s.rows.Values())
		s.table.Reading.Rows++
	}
	return nil
}

func (s *scan) finish(ctx context.Context) error {
	if _, err := s.rows.Close(); err != nil {
		return capture.InTable{Cause: err, Name: s.table.Name}
	}
	if s.proxied {
		if err := s.db.Exec(ctx, dropProxy); err != nil {
			return err
		}
	}
	if err := s.db.Finish(ctx, s.table.Table); err != nil {
		return err
	}
	s.storeKey()
	s.table.Reading.Whole = true
	s.close()
	return nil
}

func (s *scan) close() {
	if s.db != nil {
		s.db.Close()
	}
	*s = scan{}
}

// awaitIdle waits for the statements of [capture.Session.Start]. Until then, the session may only be asked whether it has ended.
func awaitIdle(ctx context.Context, s *capture.Session) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // if the statements have failed early, `ended` has taken the answer
	defer cancel()
	for {
		m, err := s.Conn.ReceiveMessage(ctx)
		if _, isIdle := m.(*pgproto3.ReadyForQuery); isIdle || err != nil {
			return err
		}
	}
}
