package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
)

// preparedKey names the entry of a connection's custom data that has the names of its statements by their text.
const preparedKey = "holdfast prepared"

// KeepStatements lets [Query] prepare statements. No pooler may stand between the connection and its server.
func KeepStatements(pg *pgconn.PgConn) { pg.CustomData()[preparedKey] = map[string]string{} }

// Query runs one of a limited number of statements, with parameters as text. After [KeepStatements] it prepares the statement, because
// planning a query of the catalog takes far longer than running it.
func Query(ctx context.Context, pg *pgconn.PgConn, sql string, args ...string) *pgconn.Result {
	params := make([][]byte, len(args))
	for i, arg := range args {
		params[i] = []byte(arg)
	}
	prepared, keeps := pg.CustomData()[preparedKey].(map[string]string)
	if !keeps {
		return pg.ExecParams(ctx, sql, params, nil, nil, nil).Read()
	}
	if prepared[sql] == "" {
		name := fmt.Sprint("holdfast_", len(prepared))
		if _, err := pg.Prepare(ctx, name, sql, nil); err != nil {
			return &pgconn.Result{Err: err}
		}
		prepared[sql] = name
	}
	return pg.ExecPrepared(ctx, prepared[sql], params, nil, nil).Read()
}
