package pgrecompute

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

const (
	// lockTimeout is short, because the wait counts against the share.
	lockTimeout = "50ms"
	// surcharge pays for the checks of the catalog between two runs, and for watching the locks.
	surcharge = 1.2
	fetchRows = 10_000
	// Differences of up to pageBytes reach the job at once, and so hold no other view.
	pageBytes = 1 << 20
)

// preamble sets the session up, and returns the end of the log and the number of other busy sources. The server abandons the query of a
// client that has vanished.
const preamble = `SELECT concat(pg_current_wal_flush_lsn(), ' ',
		(SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name = $1 AND pid <> pg_backend_pid())),
	set_config('application_name', $1, false), set_config('lock_timeout', '` + lockTimeout + `', false), set_config('row_security', 'on', false),
	set_config('cursor_tuple_fraction', '1', false), set_config('statement_timeout', '0', false), set_config('synchronous_commit', 'off', false),
	CASE WHEN current_setting('client_connection_check_interval', true) = '0' AND version() LIKE '%linux%'
		THEN set_config('client_connection_check_interval', '1s', false) END`

// rewrittenQuery finds a locked table that got a new file after the snapshot, to which it then looks empty.
const rewrittenQuery = `SELECT 1 FROM pg_locks JOIN pg_class c ON c.oid = relation
	WHERE pid = pg_backend_pid() AND relkind IN ('r', 'm') AND relfilenode NOT IN (0, pg_catalog.pg_relation_filenode(c.oid))`

// checkedQuery runs rewrittenQuery after the last row of a query, since a function locks its tables only when it is called. It fails with
// rewrittenMark in the message, because the locks are gone once the cursor can be read.
const checkedQuery = "WITH result AS MATERIALIZED (%s\n)" + ` SELECT * FROM result
	WHERE (SELECT CASE WHEN EXISTS (` + rewrittenQuery + ` AND total >= 0) THEN ('` + rewrittenMark + `' || total)::bool ELSE true END
		FROM (SELECT count(*) AS total FROM result) counted)`

const rewrittenMark = "holdfast: a table was rewritten meanwhile; rows: "

// dropTemporary computes the result, and drops the temporary objects that it needed before any other session can see them. Once committed,
// they would make a waiting migration of their tables fail, and could outlast a crash. The commit then only copies the rows, which the
// proxy or checkedQuery has stored.
const dropTemporary = "MOVE ALL IN holdfast; MOVE ABSOLUTE 0 IN holdfast; DISCARD TEMP; "

var errYielded = errors.New("another session needs an exclusive lock on one of its tables, and goes first")

// computation is one run of a view's query.
type computation struct {
	*worker
	outcome
	result *result
	// `blocked` is how long the job has kept the computation waiting.
	blocked time.Duration
}

func (c *computation) run(ctx context.Context) error {
	if err := c.connect(ctx); err != nil {
		return err
	}
	began := time.Now()
	if err := c.checkAssumptions(ctx, c.result); err != nil {
		return err
	}
	others, err := c.prepare(ctx)
	if err != nil {
		return err
	}
	defer func() { c.busy = time.Duration(surcharge * float64(time.Since(began)-c.blocked) * float64(1+others)) }()
	if err := c.materialize(ctx); err != nil {
		return err
	}
	if err := c.checkLogin(ctx); err != nil {
		return err
	}
	if err = c.fetch(ctx); err != nil {
		c.result.rows = nil
	}
	return err
}

func (c *computation) prepare(ctx context.Context) (others int, _ error) {
	text, err := ask(ctx, c.pg, preamble, busyName)
	if err != nil {
		return 0, err
	}
	var flushed string
	if _, err := fmt.Sscan(text, &flushed, &others); err != nil {
		return 0, err
	}
	c.flushed, err = pglogrepl.ParseLSN(flushed)
	return others, err
}

// materialize leaves the result in a cursor. The server has computed it by the end of the commit, and then holds no lock while the job takes the rows.
// The query gives way to a statement that waits for one of its locks, because all later writes would wait for that statement.
func (c *computation) materialize(ctx context.Context) error {
	guard := &worker{Config: c.Config}
	defer guard.disconnect()
	process := c.pg.PID()
	check := func() error { return guard.checkNobodyWaits(context.WithoutCancel(ctx), process) }
	tooLong := refusal.At(-1, pgquery.QueryCanceled, "the query takes longer than sql.recompute.timeout (%s)", c.Timeout)
	limited, stop := context.WithTimeoutCause(ctx, c.Timeout, tooLong)
	defer stop()
	return pgquery.Guarded(limited, 2*pollWait, check, c.declare)
}

// checkNobodyWaits returns errYielded if a statement waits for a lock of the given process.
func (w *worker) checkNobodyWaits(ctx context.Context, process uint32) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if err := w.connect(ctx); err != nil {
		return err
	}
	return pgquery.CheckNobodyWaits(ctx, w.pg, errYielded, process)
}

func (c *computation) declare(ctx context.Context) error {
	q := c.result.query
	if err := begin(ctx, c.pg, q); err != nil {
		return err
	}
	const view = "pg_temp.holdfast_result"
	proxied := pgdeclare.NeedsProxy(c.pg, q.Owner)
	// A proxy needs the type of the rows, and temporary names must not be looked up in a declared search path.
	if proxied || q.Owner != "" && len(q.Setup) > 0 {
		if err := each(ctx, c.pg, "CREATE VIEW "+view+" AS "+q.Text); err != nil {
			return err
		}
		q.Text = "TABLE " + view
	}
	text, err := q.enter(ctx, c.pg, pgdeclare.Proxy{Query: q.Text, Returns: view, Conflict: rewrittenQuery})
	if err != nil {
		return err
	}
	if !proxied && (c.result.periodic || len(q.Setup) > 0) { // a proxy has its own check
		text = fmt.Sprintf(checkedQuery, text)
	}
	scroll, commit := "NO SCROLL", "COMMIT"
	if proxied || len(q.Setup) > 0 {
		scroll = "SCROLL"
		commit = dropTemporary + commit
	}
	if err := each(ctx, c.pg, "DECLARE holdfast "+scroll+" CURSOR WITH HOLD FOR "+text); err != nil {
		return err
	}
	if found, err := ask(ctx, c.pg, rewrittenQuery); err != nil || found != "" {
		return cmp.Or(err, errYielded)
	}
	// A function may have changed the text forms.
	err = q.leave(ctx, c.pg, commit+"; RESET ALL; SET application_name = '"+busyName+"'")
	if err != nil && strings.Contains(err.Error(), rewrittenMark) {
		return errYielded
	}
	return err
}

// checkLogin discards a result that the view's owner might not have got.
func (c *computation) checkLogin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	return pgdeclare.CheckLogin(ctx, c.pg, c.result.declaration, c.result.query.Owner)
}

// fetch emits the differences between the cursor's rows and the job's.
func (c *computation) fetch(ctx context.Context) error {
	emit := func(r *tuple.Record) error { return c.emit(ctx, r) }
	if err := c.result.begin(emit); err != nil {
		return err
	}
	for count := int64(fetchRows); count == fetchRows; {
		found := c.pg.ExecParams(ctx, fmt.Sprintf("FETCH %d FROM holdfast", fetchRows), nil, nil, nil, nil)
		for found.NextRow() {
			if err := c.result.add(found.Values(), emit); err != nil {
				return err
			}
		}
		tag, err := found.Close()
		if err := cmp.Or(err, c.result.charge()); err != nil {
			return err
		}
		count = tag.RowsAffected()
	}
	if err := each(ctx, c.pg, "CLOSE ALL", "SELECT pg_advisory_unlock_all()"); err != nil {
		return err
	}
	return c.result.end(emit)
}

func (c *computation) emit(ctx context.Context, r *tuple.Record) error {
	encoded := r.Append(nil)
	c.records = append(c.records, encoded)
	c.size += len(encoded)
	if c.size < pageBytes {
		return nil
	}
	c.partial = true
	began := time.Now()
	err := c.send(ctx, tuple.Record{Op: tuple.Held, Text: "reading the new result of " + c.result.relation.Name})
	c.blocked += time.Since(began)
	return err
}
