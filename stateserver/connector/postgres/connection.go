package postgres

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// connection is one database session. Unless it is direct, no session state is kept between transactions, so it also works through a
// connection pooler.
type connection struct {
	pg      *pgconn.PgConn
	user    string
	timeout time.Duration
	// For a SQL job, `edits` has what the statistics of each table will count if no other session writes to it, by OID. `refused` lists
	// what the user could not create.
	edits   map[uint32]int64
	refused []string
	// `direct` is set if the session is known to have no pooler.
	direct bool
	// lockTimeout replaces the usual waits for locks, unless it is empty. It is an SQL constant.
	lockTimeout string
	// `serves` is set for a served job, whose own tables are in the schema holdfast. Other users may create objects there, so that schema is
	// not in the search path, and `query` adds it to the tables' names.
	serves bool
}

// `connect` logs in with the current values of the secrets.
func connect(ctx context.Context, c config, env *connector.Env) (*connection, error) {
	pc, err := c.Config(env)
	if err != nil {
		return nil, err
	}
	serves := c.gate.GetDeclared()
	if serves {
		pc.RuntimeParams["search_path"] = pgdeclare.SafePath
	}
	pg, err := pgconn.ConnectConfig(ctx, pc)
	if err != nil {
		return nil, err
	}
	return &connection{pg: pg, user: c.user, timeout: c.Timeout, serves: serves}, nil
}

// checkDirect finds out whether a pooler stands between the connection and the server. A pooler makes up the id of the process.
func (c *connection) checkDirect(ctx context.Context) error {
	direct, err := c.holds(ctx, "pg_backend_pid() = $1::int8", fmt.Sprint(c.pg.PID()))
	if direct {
		c.direct = true
		KeepStatements(c.pg)
	}
	return err
}

func (c *connection) isDirect() bool { return c.direct }

// close ends the session, which rolls back any open transaction.
func (c *connection) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.pg.Close(ctx) // the socket is closed in any case
}

// exec runs statements without parameters.
func (c *connection) exec(ctx context.Context, sql string) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.pg.Exec(ctx, sql).Close()
}

// alter runs DDL in a transaction. It waits only briefly for a lock, because all later users of the table queue behind it.
func (c *connection) alter(ctx context.Context, sql string) error {
	return c.exec(ctx, fmt.Sprintf("SET LOCAL lock_timeout = %s; %s; SET LOCAL lock_timeout = %s", cmp.Or(c.lockTimeout, "'2s'"), sql, cmp.Or(c.lockTimeout, "DEFAULT")))
}

// `holds` reports whether a condition is true.
func (c *connection) holds(ctx context.Context, condition string, args ...string) (bool, error) {
	r := c.query(ctx, "SELECT 1 WHERE "+condition, args...)
	return r.Err == nil && len(r.Rows) > 0, r.Err
}

// query runs a statement with parameters in text format.
func (c *connection) query(ctx context.Context, sql string, args ...string) *pgconn.Result {
	if len(args) == 0 { // its text may be new each time
		return c.run(ctx, c.qualified(sql), nil, pgtype.TextFormatCode)
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return Query(ctx, c.pg, c.qualified(sql), args...)
}

var ownTableName = regexp.MustCompile(`holdfast_(markers|owners|targets|progress|backlog|identities)\b`)

// qualified takes a statement of this package, which has no text of a user.
func (c *connection) qualified(sql string) string {
	if !c.serves {
		return sql
	}
	return ownTableName.ReplaceAllString(sql, "holdfast.$0")
}

func (c *connection) run(ctx context.Context, sql string, params [][]byte, format int16) *pgconn.Result {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.pg.ExecParams(ctx, sql, params, nil, []int16{format}, nil).Read()
}

func (c *connection) runBatch(ctx context.Context, b *pgconn.Batch) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.pg.ExecBatch(ctx, b).Close()
}

func (c *connection) copy(ctx context.Context, sql string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	_, err := c.pg.CopyFrom(ctx, bytes.NewReader(data), sql)
	return err
}

// quote returns a name as an SQL identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
