// Package pgsession has what the sinks of programs and of SQL jobs share: the session, Holdfast's own tables, and the transaction that
// moves a sink's marker.
package pgsession

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// Session is one connection. Unless it is direct, no state is kept between transactions, so it also works through a pooler.
type Session struct {
	PG   *pgconn.PgConn
	User string
	// Timeout limits each statement.
	Timeout time.Duration
	// LockTimeout replaces the usual waits for locks, unless it is empty. It is an SQL constant.
	LockTimeout string
	// IsDirect is set if the session is known to have no pooler.
	IsDirect bool
	// IsInstalled is set if a job's leader installs the tables of [Served]. Other users may create objects in their schema, so that is
	// not in the search path, and Query adds it to their names.
	IsInstalled bool
	// HasAskedSubscribers is set if the submission of the job has checked that new tables stop no subscriber.
	HasAskedSubscribers bool
}

var servedTable = regexp.MustCompile(`holdfast_(markers|owners|targets|progress|backlog|identities)\b`)

// CheckDirect finds out whether a pooler stands between the connection and the server. A pooler makes up the id of the process.
func (s *Session) CheckDirect(ctx context.Context) error {
	direct, err := s.Holds(ctx, "pg_backend_pid() = $1::int8", fmt.Sprint(s.PG.PID()))
	if direct {
		s.IsDirect = true
		pgquery.KeepStatements(s.PG)
	}
	return err
}

// Exec runs statements without parameters.
func (s *Session) Exec(ctx context.Context, sql string) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return s.PG.Exec(ctx, sql).Close()
}

// Alter runs DDL in a transaction. It waits only briefly for a lock, because all later users of the table queue behind it.
func (s *Session) Alter(ctx context.Context, sql string) error {
	return s.Exec(ctx, fmt.Sprintf("SET LOCAL lock_timeout = %s; %s; SET LOCAL lock_timeout = %s", cmp.Or(s.LockTimeout, "'2s'"), sql, cmp.Or(s.LockTimeout, "DEFAULT")))
}

// Attempt calls `work` under a savepoint. If that fails with an error that `tolerates` accepts, it undoes the work, and returns the
// error as `failure`.
func (s *Session) Attempt(ctx context.Context, tolerates func(error) bool, work func() error) (failure, err error) {
	if err := s.Exec(ctx, "SAVEPOINT attempt"); err != nil {
		return nil, err
	}
	switch err := work(); {
	case err == nil:
		return nil, s.Exec(ctx, "RELEASE attempt")
	case tolerates(err):
		return err, s.Exec(ctx, "ROLLBACK TO attempt; RELEASE attempt")
	default:
		return nil, err
	}
}

// Holds reports whether a condition is true.
func (s *Session) Holds(ctx context.Context, condition string, args ...string) (bool, error) {
	r := s.Query(ctx, "SELECT 1 WHERE "+condition, args...)
	return r.Err == nil && len(r.Rows) > 0, r.Err
}

// Query runs a statement with parameters in text format. The statement must have no text of a user.
func (s *Session) Query(ctx context.Context, sql string, args ...string) *pgconn.Result {
	if s.IsInstalled {
		sql = servedTable.ReplaceAllString(sql, "holdfast.$0")
	}
	if len(args) == 0 { // its text may be new each time
		return s.Run(ctx, sql, nil, pgtype.TextFormatCode)
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return pgquery.Query(ctx, s.PG, sql, args...)
}

// Decode is like Query for a statement whose only value is JSON.
func (s *Session) Decode(ctx context.Context, to any, sql string, args ...string) error {
	r := s.Query(ctx, sql, args...)
	if r.Err != nil {
		return r.Err
	}
	return json.Unmarshal(r.Rows[0][0], to)
}

// Run runs a statement whose parameters all have one format.
func (s *Session) Run(ctx context.Context, sql string, params [][]byte, format int16) *pgconn.Result {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return s.PG.ExecParams(ctx, sql, params, nil, []int16{format}, nil).Read()
}

// RunBatch runs statements in one round trip.
func (s *Session) RunBatch(ctx context.Context, b *pgconn.Batch) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return s.PG.ExecBatch(ctx, b).Close()
}

// Copy runs COPY FROM STDIN.
func (s *Session) Copy(ctx context.Context, sql string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	_, err := s.PG.CopyFrom(ctx, bytes.NewReader(data), sql)
	return err
}

// Expect returns the problem unless the condition is true.
func (s *Session) Expect(ctx context.Context, problem error, condition string, args ...string) error {
	if ok, err := s.Holds(ctx, condition, args...); ok || err != nil {
		return err
	}
	return problem
}

// IsTrue reads a boolean of a result.
func IsTrue(value []byte) bool { return string(value) == "t" }

// NameBytes is the length to which the server truncates names.
const NameBytes = 63

// Truncated returns a name as the server stores it.
func Truncated(name string) string { return strings.ToValidUTF8(name[:min(len(name), NameBytes)], "") }

// QualifiedName returns a name in SQL's notation. The schema may be empty.
func QualifiedName(schema, name string) string {
	if schema == "" {
		return pgquery.Quote(name)
	}
	return pgquery.Quote(schema) + "." + pgquery.Quote(name)
}
