package pgrecompute

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// askLimit bounds a short statement, so that a server that has vanished is noticed.
const askLimit = 2 * time.Minute

// ask runs one short statement, and returns the first value of its result, or "".
func ask(ctx context.Context, pg *pgconn.PgConn, sql string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	return pgquery.Ask(ctx, pg, sql, args...)
}

// each runs statements one by one, so the server refuses a text that has several.
func each(ctx context.Context, pg *pgconn.PgConn, statements ...string) error {
	return lists.Each(statements, func(sql string) error {
		_, err := ask(ctx, pg, sql)
		return err
	})
}

// Query is a query with the role that runs it.
type Query struct {
	catalog.Query
	// Owner is empty unless the database declares the view. The texts then only name definitions, so parsing them runs no user's code.
	Owner string
}

// begin starts a transaction with the settings and the temporary objects of a query, and runs further statements in it. A declared view
// gets its search path only from `enter`.
func begin(ctx context.Context, pg *pgconn.PgConn, q Query, further ...string) error {
	settings := map[string]string{"row_security": "on"}
	maps.Copy(settings, q.Settings)
	if q.Owner != "" {
		settings["search_path"] = pgdeclare.SafePath
	}
	return each(ctx, pg, slices.Concat([]string{"BEGIN ISOLATION LEVEL REPEATABLE READ READ WRITE", pgquery.SetLocal(settings)}, q.Setup, further)...)
}

// handOver gives the temporary views to a role, so that they show only what that role may read.
const handOver = `SELECT holdfast.run(format('ALTER VIEW %s OWNER TO %I', objid::regclass, $1::text), '{}'::jsonb)
	FROM pg_depend WHERE refclassid = 'pg_namespace'::regclass AND refobjid = pg_my_temp_schema() AND classid = 'pg_class'::regclass`

// enter makes the transaction read-only, and returns the statement that runs p.Query as the query's owner, under its search path.
func (q Query) enter(ctx context.Context, pg *pgconn.PgConn, p pgdeclare.Proxy) (string, error) {
	p.Owner = q.Owner
	p.SearchPath = q.Settings["search_path"]
	if pgdeclare.NeedsProxy(pg, q.Owner) {
		if _, err := ask(ctx, pg, handOver, q.Owner); err != nil {
			return "", err
		}
		return p.Call(), each(ctx, pg, p.Create(), readOnly)
	}
	if q.Owner != "" {
		return p.Query, each(ctx, pg, pgquery.SetLocal(map[string]string{"search_path": p.SearchPath}), readOnly)
	}
	return p.Query, each(ctx, pg, readOnly)
}

// leave ends the transaction with some statements. It ends the session if that may still have something of another role.
func (q Query) leave(ctx context.Context, pg *pgconn.PgConn, statements string) error {
	if !pgdeclare.NeedsProxy(pg, q.Owner) {
		return pg.Exec(ctx, statements).Close()
	}
	err := pg.Exec(ctx, statements+"; "+pgdeclare.ForgetStatements).Close()
	if err != nil {
		pgquery.HangUp(pg)
	}
	return err
}

const readOnly = "SET LOCAL transaction_read_only = on"

// transientCodes begin the codes of errors that say nothing about a query: connections, conflicts, locks and interventions.
var transientCodes = []string{"08", "25P03", "40", "55P03", "57"}

// queryError returns the server's error if the same query would probably fail again.
func queryError(err error) (*pgconn.PgError, bool) {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || errors.As(err, new(*pgconn.ConnectError)) {
		return nil, false
	}
	return e, !pgquery.HasCode(e, transientCodes...)
}
