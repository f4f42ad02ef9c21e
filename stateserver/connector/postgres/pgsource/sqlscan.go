package pgsource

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

// A scan reads a table as one chunk, with one query on a connection of its own (P16 and P25). The slot waits meanwhile, and the
// reader's connection runs guardLoop.
type scan struct {
	db *session
	// `rows` is nil until the scan has a snapshot that counts.
	rows  *pgconn.ResultReader
	table *followed
	// `proxied` is set if the query runs as the table's owner.
	proxied bool
	// lastKey has the key of the last emitted row, once hasKey is set.
	lastKey [][]byte
	hasKey  bool
}

// beginScan starts the query for all rows of a table, unless it gets no snapshot that counts.
func (r *sqlConsumer) beginScan(ctx context.Context, t *followed) (err error) {
	s := &r.scan
	if s.db == nil {
		if s.db, err = r.dialForScan(ctx); err != nil {
			return err
		}
	}
	seen, err := r.beginReading(ctx, s.db, t)
	if seen == nil || err != nil {
		return err
	}
	if err := r.db.makeDurable(ctx, seen); err != nil {
		return err
	}
	var process struct{ PID int }
	if err := s.db.get(ctx, &process, "SELECT pg_backend_pid() AS pid"); err != nil {
		return err
	}
	if err := r.db.start(fmt.Sprintf(guardLoop, process.PID)); err != nil {
		return err
	}
	_, names := t.current.blankRow()
	sql, patience := fmt.Sprintf("SELECT %s FROM %s", strings.Join(names, ", "), t.alone()), queryTimeout
	formats := t.current.formats(len(names))
	if len(t.Key) > 0 {
		patience = time.Hour // it sorts all rows before it returns the first
		sql = t.chunkQuery(strings.Join(names, ", "), t.Reading, math.MaxInt)
		if err := s.db.exec(ctx, sortingPlan); err != nil {
			return err
		}
	}
	s.proxied = r.readsAsOwner(t.table)
	if s.proxied {
		patience = time.Hour // it reads all rows before it returns the first
		formats = nil
		if sql, err = (rowQuery{sql: sql, width: len(names)}).asOwner(ctx, s.db, t.table); err != nil {
			return err
		}
	}
	defer s.watch(ctx, patience)()
	s.rows = s.db.pg.ExecParams(context.Background(), sql, parameters(slices.Concat(t.Reading.Last, t.Reading.End)), nil, nil, formats)
	s.lastKey = make([][]byte, len(t.Key))
	s.table = t
	t.Reading.Snapshot = seen
	r.state.Seen = max(r.state.Seen, seen.End)
	return nil
}

func (c *config) dialForScan(ctx context.Context) (*session, error) {
	db, err := c.dial(ctx)
	if err != nil {
		return nil, err
	}
	if err := db.exec(ctx, scanLimits); err != nil {
		db.close()
		return nil, err
	}
	return db, nil
}

// `watch` ends the scan's connection if ctx ends or the server is silent, until its result is called. The query outlives each poll's context.
func (s *scan) watch(ctx context.Context, patience time.Duration) (stop func()) {
	conn := s.db.pg.Conn()
	end := func() { _ = conn.Close() } // the query then fails
	timer := time.AfterFunc(patience, end)
	release := context.AfterFunc(ctx, end)
	return func() {
		timer.Stop()
		release()
	}
}

// emitScan moves the next rows of the scan into the batch.
func (r *sqlConsumer) emitScan(ctx context.Context, b *source.Batch, limit int) error {
	s := &r.scan
	defer s.watch(ctx, queryTimeout)()
	defer s.storeKey()
	row, _ := s.table.current.blankRow()
	encode := r.chunkEncoder(s.table)
	for b.Len() < limit && b.Bytes() < batchBytes {
		if !s.rows.NextRow() {
			if err := s.finish(ctx); err != nil {
				return err
			}
			return r.db.awaitIdle(ctx)
		}
		row.set(s.rows.Values())
		rec, err := encode(r.scratch[:0], row)
		if err != nil {
			return err
		}
		r.scratch = r.emit(b, rec)
		s.noteKey(s.rows.Values())
		s.table.Reading.Rows++
	}
	return nil
}

func (s *scan) finish(ctx context.Context) error {
	if _, err := s.rows.Close(); err != nil {
		return inTable{err, s.table.Name}
	}
	if s.proxied {
		if err := s.db.exec(ctx, dropProxy); err != nil {
			return err
		}
	}
	if err := s.db.finish(ctx, s.table); err != nil {
		return err
	}
	s.storeKey()
	s.table.Reading.Whole = true
	s.close()
	return nil
}

func (s *scan) close() {
	if s.db != nil {
		s.db.close()
	}
	*s = scan{}
}

// start sends statements without waiting for them. Until awaitIdle, the session may only be asked whether it has ended.
func (s *session) start(sql string) error {
	s.pg.Frontend().SendQuery(&pgproto3.Query{String: sql})
	return s.pg.Frontend().Flush()
}

func (s *session) awaitIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // if the statements have failed early, `ended` has taken the answer
	defer cancel()
	for {
		m, err := s.pg.ReceiveMessage(ctx)
		if _, isIdle := m.(*pgproto3.ReadyForQuery); isIdle || err != nil {
			return err
		}
	}
}
