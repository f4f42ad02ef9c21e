package sqlsource

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// A served job reads a table as its owner, because even a plain query runs the owner's code: the constant parts of indexes and
// statistics, and the checks of the key's domains.

// dropProxy follows the rows of a proxy.
const dropProxy = "DISCARD TEMP; " + pgdeclare.ForgetStatements

// asRole creates a proxy, and returns the statement that gives the same texts as the query.
func asRole(ctx context.Context, db *capture.Session, role string, q capture.RowQuery) (string, error) {
	names := pgquery.Numbered("c", 0, q.Width)
	// The owner's functions may count on the usual search path.
	p := pgdeclare.Proxy{Owner: role, SearchPath: `"$user", public, pg_temp`, Parameters: slices.Repeat([]string{"text"}, len(q.Args))}
	var call string
	if q.Width == 0 {
		p.Query = "SELECT true FROM (" + q.SQL + ") q"
		p.Returns = "boolean"
		call = "SELECT FROM (" + p.Call() + ") q"
	} else {
		p.Query = fmt.Sprintf("SELECT %s FROM (%s) q (%s)", lists.Join(names, ", ", pgdeclare.TextOf), q.SQL, strings.Join(names, ", "))
		p.Returns = "record"
		call = fmt.Sprintf("%s AS (%s text)", p.Call(), strings.Join(names, " text, "))
	}
	return call, db.Exec(ctx, "SET LOCAL synchronous_commit = local; "+p.Create())
}

// QueryRows implements [capture.Rules].
func (c *rules) QueryRows(ctx context.Context, db *capture.Session, t *capture.Table, q capture.RowQuery, take func(values [][]byte)) error {
	role := c.proxyRole(t)
	if role == "" {
		return db.EachRow(ctx, q, take)
	}
	call, err := asRole(ctx, db, role, q)
	if err != nil {
		return err
	}
	if err = db.EachRow(ctx, capture.RowQuery{SQL: call, Args: q.Args}, take); err == nil {
		err = db.Exec(ctx, dropProxy)
	}
	if err != nil && db.Exec(ctx, "ROLLBACK; "+dropProxy) != nil {
		db.Close()
	}
	return err
}
