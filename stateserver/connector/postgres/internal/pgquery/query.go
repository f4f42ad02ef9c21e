// Package pgquery has what all users of a PostgreSQL connection need: short queries, the texts of names and constants, and the codes of
// errors. It sets no timeout for a query.
package pgquery

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// preparedKey names the entry of a connection's custom data that has the names of its statements by their text.
const preparedKey = "holdfast prepared"

// KeepStatements lets [Query] prepare statements. No pooler may stand between the connection and its server.
func KeepStatements(pg *pgconn.PgConn) { pg.CustomData()[preparedKey] = map[string]string{} }

// Query runs one of a limited number of statements, with parameters as text. After [KeepStatements] it prepares the statement, because
// planning a query of the catalog takes far longer than running it.
func Query(ctx context.Context, pg *pgconn.PgConn, sql string, args ...string) *pgconn.Result {
	prepared, keeps := pg.CustomData()[preparedKey].(map[string]string)
	if !keeps {
		return pg.ExecParams(ctx, sql, Parameters(args...), nil, nil, nil).Read()
	}
	if prepared[sql] == "" {
		name := fmt.Sprint("holdfast_", len(prepared))
		if _, err := pg.Prepare(ctx, name, sql, nil); err != nil {
			return &pgconn.Result{Err: err}
		}
		prepared[sql] = name
	}
	return pg.ExecPrepared(ctx, prepared[sql], Parameters(args...), nil, nil).Read()
}

// Row is like [Query], and decodes the columns of the first row into the fields of `to`, by their names. Without a row it leaves `to` as it is.
func Row(ctx context.Context, pg *pgconn.PgConn, to any, sql string, args ...string) (found bool, _ error) {
	r := Query(ctx, pg, "SELECT to_json(q) FROM ("+sql+") q", args...)
	if r.Err != nil || len(r.Rows) == 0 {
		return false, r.Err
	}
	return true, json.Unmarshal(r.Rows[0][0], to)
}

// Value returns the only column of a query's row, or the zero value for a null. `get` is like [Row].
func Value[T any](ctx context.Context, get func(context.Context, any, string, ...string) error, sql string, args ...string) (T, error) {
	var row struct{ Value T }
	err := get(ctx, &row, "SELECT * FROM ("+sql+") q (value)", args...)
	return row.Value, err
}

// Ask runs one statement without preparing it, and returns the first value of its result. That is "" for a null, and without a row.
func Ask(ctx context.Context, pg *pgconn.PgConn, sql string, args ...string) (string, error) {
	r := pg.ExecParams(ctx, sql, Parameters(args...), nil, nil, nil).Read()
	if len(r.Rows) == 0 || len(r.Rows[0]) == 0 {
		return "", r.Err
	}
	return string(r.Rows[0][0]), r.Err
}

// Get is like [Ask], and decodes the value as JSON. A null leaves `to` as it is.
func Get(ctx context.Context, pg *pgconn.PgConn, to any, sql string, args ...string) error {
	text, err := Ask(ctx, pg, sql, args...)
	if err != nil || text == "" {
		return err
	}
	return json.Unmarshal([]byte(text), to)
}

// HangUp ends a session, which rolls back any open transaction. It waits for at most a second.
func HangUp(pg *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = pg.Close(ctx) // the socket is closed in any case
}
