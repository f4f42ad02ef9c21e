package postgres

import (
	"bytes"
	"context"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// connection is one database session. No session state is kept between transactions, so a connection also works through a
// connection pooler.
type connection struct {
	pg      *pgconn.PgConn
	user    string
	timeout time.Duration
}

// `connect` logs in with the current values of the secrets.
func connect(ctx context.Context, c config, env *connector.Env) (*connection, error) {
	pc, err := c.Config(env)
	if err != nil {
		return nil, err
	}
	pg, err := pgconn.ConnectConfig(ctx, pc)
	if err != nil {
		return nil, err
	}
	return &connection{pg, c.user, c.Timeout}, nil
}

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

// query runs a statement with parameters in text format.
func (c *connection) query(ctx context.Context, sql string, args ...string) *pgconn.Result {
	params := make([][]byte, len(args))
	for i, arg := range args {
		params[i] = []byte(arg)
	}
	return c.run(ctx, sql, params, pgtype.TextFormatCode)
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
