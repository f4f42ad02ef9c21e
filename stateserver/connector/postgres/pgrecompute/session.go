package pgrecompute

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
)

// askLimit bounds a short statement, so that a server that has vanished is noticed.
const askLimit = 2 * time.Minute

// ask runs one short statement, and returns the first value of its result, or "".
func ask(ctx context.Context, pg *pgconn.PgConn, sql string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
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

// each runs statements one by one, so the server refuses a text that has several.
func each(ctx context.Context, pg *pgconn.PgConn, statements ...string) error {
	for _, sql := range statements {
		if _, err := ask(ctx, pg, sql); err != nil {
			return err
		}
	}
	return nil
}

// begin starts a transaction with the settings and the temporary objects of a query.
func begin(ctx context.Context, pg *pgconn.PgConn, q catalog.Query) error {
	if err := each(ctx, pg, "BEGIN ISOLATION LEVEL REPEATABLE READ READ WRITE"); err != nil {
		return err
	}
	if _, err := ask(ctx, pg, "SELECT set_config(key, value, true) FROM json_each_text($1)", jsonOf(q.Settings)); err != nil {
		return err
	}
	return each(ctx, pg, q.Setup...)
}

const readOnly = "SET LOCAL transaction_read_only = on"

func jsonOf(plain any) string {
	text, _ := json.Marshal(plain) // callers pass only strings and numbers
	return string(text)
}

func hangUp(pg *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = pg.Close(ctx) // the socket is closed in any case
}

// transientCodes begin the codes of errors that say nothing about a query: connections, conflicts, locks and interventions.
var transientCodes = []string{"08", "25P03", "40", "55P03", "57"}

// queryError returns the server's error if the same query would probably fail again.
func queryError(err error) (*pgconn.PgError, bool) {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || errors.As(err, new(*pgconn.ConnectError)) {
		return nil, false
	}
	return e, !slices.ContainsFunc(transientCodes, func(prefix string) bool { return strings.HasPrefix(e.Code, prefix) })
}
