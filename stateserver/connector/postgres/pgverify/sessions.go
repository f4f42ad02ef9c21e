// Package pgverify compares the materialized views of a running job with the answers of their database (rule Q33 of internal/sql/DESIGN.md).
package pgverify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
)

const (
	// arrivalLimit bounds each wait for the views to reach a position.
	arrivalLimit = 30 * time.Second
	pollEvery    = 50 * time.Millisecond
	// maxTries limits the snapshots that the job may pass without stopping.
	maxTries = 3
)

// Job names the source of a job whose views are in the source's database.
type Job struct {
	Source   connector.Spec
	Env      *connector.Env
	TimeZone string
	// Series names the row of holdfast_progress in which a job of `sql serve` records its LSN. It is empty for other jobs.
	Series string
	// Checkpoint asks for a checkpoint, so that a long interval delays nothing.
	Checkpoint func()
}

// Comparison has two snapshots: one of the tables at a position in the log, and one of the views when the job had reached that position.
// It is not safe for concurrent use.
type Comparison struct {
	// Position is that position.
	Position string

	job Job
	// `watcher` looks for sessions that wait for the other two.
	tables, views, watcher *pgconn.PgConn
}

// ErrBehind means that the views have not reached a position in time.
var ErrBehind = errors.New("its results have not caught up with the database within 30 seconds")

var errPassed = errors.New("it has not stopped at the LSN of a snapshot; try again")

// Begin takes the snapshots. The job's results wait meanwhile, usually for a second or two.
func Begin(ctx context.Context, job Job) (_ *Comparison, err error) {
	c := &Comparison{job: job}
	for _, pg := range []**pgconn.PgConn{&c.tables, &c.views, &c.watcher} {
		if *pg, err = job.connect(ctx); err != nil {
			c.Close()
			return nil, err
		}
	}
	err = errPassed
	for try := 0; try < maxTries && errors.Is(err, errPassed); try++ {
		err = c.takeSnapshots(ctx)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (j Job) connect(ctx context.Context) (*pgconn.PgConn, error) {
	var login postgres.Login
	if err := settings.Pick(j.Source.Properties, &login); err != nil {
		return nil, err
	}
	address, err := login.Parse()
	if err != nil {
		return nil, err
	}
	config, err := address.Config(j.Env)
	if err != nil {
		return nil, err
	}
	maps.Copy(config.RuntimeParams, map[string]string{
		"application_name": "holdfast verify", "TimeZone": cmp.Or(j.TimeZone, "UTC"), "standard_conforming_strings": "on",
		"statement_timeout": "0", "lock_timeout": "10s", "idle_in_transaction_session_timeout": "1h",
	})
	return pgconn.ConnectConfig(ctx, config)
}

// Close ends the sessions. They have committed nothing.
func (c *Comparison) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, pg := range []*pgconn.PgConn{c.tables, c.views, c.watcher} {
		if pg != nil {
			_ = pg.Close(ctx) // the socket is closed in any case
		}
	}
}

// takeSnapshots first lets the job catch up, so that it has to stop only briefly.
func (c *Comparison) takeSnapshots(ctx context.Context) error {
	now, err := ask(ctx, c.watcher, "SELECT pg_current_wal_flush_lsn()")
	if err != nil {
		return err
	}
	if err := c.awaitViews(ctx, now); err != nil && !errors.Is(err, errPassed) {
		return err
	}
	return pgsource.WithSnapshot(ctx, c.job.Source, c.job.Env, func(name, position string) error {
		c.Position = position
		if err := restart(ctx, c.tables, "SET TRANSACTION SNAPSHOT '"+strings.ReplaceAll(name, "'", "''")+"'"); err != nil {
			return err
		}
		return c.awaitViews(ctx, position)
	})
}

// awaitViews returns with a snapshot in which the views are exactly at a position, or with errPassed.
func (c *Comparison) awaitViews(ctx context.Context, position string) error {
	// The column read_lsn may be missing. It is ahead of lsn if the job follows the tables of another job.
	compared := "SELECT sign(greatest(lsn, (to_jsonb(p) ->> 'read_lsn')::pg_lsn) - $1::pg_lsn) FROM holdfast_positions p WHERE job = $2 AND source = $3"
	whole, part := c.job.Source.Owner.JobName, c.job.Source.Owner.OperatorUID
	if c.job.Series != "" {
		compared = "SELECT sign(lsn - $1::pg_lsn) FROM holdfast.holdfast_progress WHERE series = $2 AND build = $3"
		whole, part = c.job.Series, ""
	}
	for began, asked := time.Now(), time.Now(); time.Since(began) < arrivalLimit; {
		if err := cmp.Or(backoff.Sleep(ctx, pollEvery), restart(ctx, c.views, "")); err != nil {
			return err
		}
		switch sign, err := ask(ctx, c.views, compared, position, whole, part); {
		case codeOf(err) == "42P01": // no job has committed yet
		case err != nil || sign == "0":
			return err
		case sign == "1":
			return errPassed
		}
		if time.Since(asked) > 2*time.Second {
			asked = time.Now()
			c.job.Checkpoint()
		}
	}
	return ErrBehind
}

// restart begins a new transaction with the given statement.
func restart(ctx context.Context, pg *pgconn.PgConn, first string) error {
	sql := "BEGIN ISOLATION LEVEL REPEATABLE READ; " + first
	if pg.TxStatus() != 'I' {
		sql = "ROLLBACK; " + sql
	}
	return pg.Exec(ctx, sql).Close()
}

// ask returns the first value of a query's result, or "".
func ask(ctx context.Context, pg *pgconn.PgConn, sql string, args ...string) (string, error) {
	var params [][]byte
	for _, arg := range args {
		params = append(params, []byte(arg))
	}
	r := pg.ExecParams(ctx, sql, params, nil, nil, nil).Read()
	if len(r.Rows) == 0 {
		return "", r.Err
	}
	return string(r.Rows[0][0]), r.Err
}

// codeOf returns the SQLSTATE of an error, or "".
func codeOf(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

var errYielded = errors.New("another session has asked for an exclusive lock on a table, as ALTER TABLE and TRUNCATE do, and goes first; try again")

// watch returns errYielded as soon as a session waits for a lock on a table of the comparison. It returns nil when `done` is closed.
func (c *Comparison) watch(ctx context.Context, done <-chan struct{}) error {
	const blocked = "SELECT 1 FROM pg_locks WHERE CASE WHEN NOT granted AND locktype = 'relation' THEN pg_blocking_pids(pid) && $1::int[] END LIMIT 1"
	own := fmt.Sprintf("{%d,%d}", c.tables.PID(), c.views.PID())
	for {
		select {
		case <-done:
			return nil
		case <-time.After(2 * pollEvery):
		}
		if found, err := ask(ctx, c.watcher, blocked, own); err != nil || found != "" {
			return cmp.Or(err, errYielded)
		}
	}
}
