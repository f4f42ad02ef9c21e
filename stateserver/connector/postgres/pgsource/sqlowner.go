package pgsource

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// A served job reads a table as its owner (P24), because even a plain query runs the owner's code: the constant parts of indexes and
// statistics, and the checks of the key's domains.

// ownerColumns gives table.LesserOwner and table.OwnerReads for the row `c` of pg_class.
const ownerColumns = `CASE WHEN pg_has_role(c.relowner, 'USAGE') AND NOT pg_has_role(c.relowner, current_user, 'USAGE')
		THEN pg_get_userbyid(c.relowner) END AS lesserowner,
	has_table_privilege(c.relowner, c.oid, 'SELECT') AND has_schema_privilege(c.relowner, c.relnamespace, 'USAGE')
		AND NOT (c.relrowsecurity AND c.relforcerowsecurity)
		AND (current_setting('is_superuser')::bool OR has_database_privilege(c.relowner, current_database(), 'TEMPORARY')) AS ownerreads`

// dropProxy follows the rows of a proxy.
const dropProxy = "DISCARD TEMP; " + pgdeclare.ForgetStatements

func (c *config) readsAsOwner(t *table) bool { return c.spec.Serves && t.LesserOwner != "" }

// beginForRows starts a transaction in which a proxy can be created, if the job may need one.
func (c *config) beginForRows(ctx context.Context, db *session) (*snapshot, error) {
	if c.spec.Serves {
		return db.beginIn(ctx, "READ WRITE")
	}
	return db.begin(ctx)
}

// rowQuery is a query of one table, with `width` columns.
type rowQuery struct {
	sql   string
	width int
	args  []string
	// `formats` has the format of each column, or is nil for text. A proxy returns only text.
	formats []int16
}

// asOwner creates a proxy, and returns the statement that gives the same texts as the query.
func (q rowQuery) asOwner(ctx context.Context, db *session, t *table) (string, error) {
	var names, texts []string
	for i := range q.width {
		names = append(names, fmt.Sprint("c", i))
		texts = append(texts, pgdeclare.TextOf(names[i]))
	}
	// The owner's functions may count on the usual search path.
	p := pgdeclare.Proxy{Owner: t.LesserOwner, SearchPath: `"$user", public, pg_temp`, Parameters: slices.Repeat([]string{"text"}, len(q.args))}
	var call string
	if q.width == 0 {
		p.Query = "SELECT true FROM (" + q.sql + ") q"
		p.Returns = "boolean"
		call = "SELECT FROM (" + p.Call() + ") q"
	} else {
		p.Query = fmt.Sprintf("SELECT %s FROM (%s) q (%s)", strings.Join(texts, ", "), q.sql, strings.Join(names, ", "))
		p.Returns = "record"
		call = fmt.Sprintf("%s AS (%s text)", p.Call(), strings.Join(names, " text, "))
	}
	return call, db.exec(ctx, "SET LOCAL synchronous_commit = local; "+p.Create())
}

// eachRow is like session.each, in a transaction from beginForRows. An error may end that transaction.
func (r *reader) eachRow(ctx context.Context, t *table, q rowQuery, take func(values [][]byte)) error {
	if !r.readsAsOwner(t) {
		return r.db.eachRow(ctx, q, take)
	}
	call, err := q.asOwner(ctx, r.db, t)
	if err != nil {
		return err
	}
	if err = r.db.each(ctx, call, q.args, take); err == nil {
		err = r.db.exec(ctx, dropProxy)
	}
	if err != nil && r.db.exec(ctx, "ROLLBACK; "+dropProxy) != nil {
		r.db.close()
	}
	return err
}
