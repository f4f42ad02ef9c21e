package pgdeclare

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// The installation, the functions and `holdfast sql check` run the same queries, so they cannot disagree (rule D10).

// Neighbours says how the schema holdfast affects subscribers, other roles and other jobs, whether it is installed or not.
func Neighbours(ctx context.Context, pg *pgconn.PgConn) (findings []string, _ error) {
	err := pgquery.Get(ctx, pg, &findings,
		"SELECT json_agg(concat(finding, '. ' || CASE WHEN is_obstacle THEN hint END) ORDER BY finding) FROM ("+file("neighbours")+") q")
	return findings, err
}

// Effects says what adopting a materialized view would change for its users. The name is qualified and quoted, or is an OID.
func Effects(ctx context.Context, pg *pgconn.PgConn, name string) ([]string, error) {
	return findingsOf(ctx, pg, file("subscribers")+" UNION ALL\n"+file("effects"), name)
}

// dependentsQuery lists what keeps the relation $1 from being dropped, apart from the views that read it.
const dependentsQuery = `SELECT pg_describe_object(classid, objid, objsubid) FROM pg_class c JOIN pg_type t ON t.oid = reltype, pg_depend
WHERE c.oid = $1 AND deptype = 'n' AND (refclassid, refobjid) IN ((c.tableoid, c.oid), (t.tableoid, t.oid), (t.tableoid, typarray))
	AND NOT EXISTS (SELECT FROM pg_rewrite r WHERE classid = r.tableoid AND r.oid = objid AND rulename = '_RETURN')`

// Obstacles lists what makes the adoption of a materialized view fail, because it cannot be carried over.
func Obstacles(ctx context.Context, pg *pgconn.PgConn, name string) ([]string, error) {
	return findingsOf(ctx, pg, file("losses")+" UNION "+dependentsQuery, name)
}

// Doubts says why only the database could compute a materialized view of another role. `reads` has the OIDs of all that it reads.
func Doubts(ctx context.Context, pg *pgconn.PgConn, view string, reads []string) (findings []string, _ error) {
	err := pgquery.Get(ctx, pg, &findings, `SELECT json_agg(finding ORDER BY view) FROM (
		SELECT c.oid AS view, m.relowner AS reader FROM pg_class m, pg_class c
		WHERE m.oid = $1::oid AND pg_get_userbyid(m.relowner) <> current_user AND (c.oid = m.oid OR c.relkind = 'v' AND $2::jsonb ? c.oid::text)
	) given, LATERAL (`+file("doubt")+") q (finding) WHERE finding IS NOT NULL", view, pgquery.JSON(append([]string{}, reads...)))
	return findings, err
}

func findingsOf(ctx context.Context, pg *pgconn.PgConn, query, name string) (findings []string, _ error) {
	query = strings.ReplaceAll(query, "$1", "given.relation")
	err := pgquery.Get(ctx, pg, &findings, "SELECT json_agg(finding) FROM CAST($1 AS regclass) given (relation), LATERAL ("+query+") q (finding)", name)
	return findings, err
}
