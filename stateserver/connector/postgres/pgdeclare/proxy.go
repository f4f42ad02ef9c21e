package pgdeclare

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

const (
	// SafePath is the search path of the job's own statements.
	SafePath = "pg_catalog, pg_temp"
	// ForgetStatements must follow the transaction in which a proxy was called, unless the session ends.
	ForgetStatements = "SELECT holdfast.forget_statements()"
)

// NeedsProxy reports whether a view has another owner than the session's user. An empty owner stands for a view that is not declared.
func NeedsProxy(pg *pgconn.PgConn, owner string) bool {
	return owner != "" && owner != pg.ParameterStatus("session_authorization")
}

func createProxy(owner, signature, body string) string {
	return fmt.Sprintf("SELECT FROM holdfast.create_proxy(%s, %s, %s)", pgquery.Literal(owner), pgquery.Literal(signature), pgquery.Literal(body))
}

// Proxy is a temporary function that runs one query as the owner of a view (rule D7).
type Proxy struct {
	Owner, SearchPath, Query string
	// Setup has statements that create temporary objects for the query. They run as the owner too, under [SafePath].
	Setup []string
	// Parameters has the types of the query's parameters, and Returns the type of its rows.
	Parameters []string
	Returns    string
	// Conflict may be a query that runs afterwards, under the same locks. If it has a row, the call fails like a lock timeout.
	Conflict string
}

// queryBody rolls back all that the query has done, but keeps its rows.
const queryBody = `DECLARE
	finished boolean := false;
BEGIN
	%sPERFORM set_config('transaction_read_only', 'on', true), set_config('search_path', %s, true);
	RETURN QUERY EXECUTE %s %s;
	SET LOCAL search_path = ` + SafePath + `;
	IF EXISTS (%s) THEN
		RAISE lock_not_available;
	END IF;
	finished := true;
	RAISE SQLSTATE 'HF000';
EXCEPTION WHEN SQLSTATE 'HF000' THEN
	IF NOT finished THEN
		RAISE;
	END IF;
END`

// Create returns the statement that creates the function. The transaction must be rolled back, or be followed by DISCARD TEMP.
func (p Proxy) Create() string {
	using := ""
	if len(p.Parameters) > 0 {
		using = "USING " + p.arguments()
	}
	setup := lists.Join(p.Setup, "", func(statement string) string { return "EXECUTE " + pgquery.Literal(statement) + "; " })
	body := fmt.Sprintf(queryBody, setup, pgquery.Literal(p.SearchPath), pgquery.Literal(p.Query), using, cmp.Or(p.Conflict, "SELECT WHERE false"))
	return createProxy(p.Owner, fmt.Sprintf("(%s) RETURNS SETOF %s", strings.Join(p.Parameters, ", "), p.Returns), body)
}

// Call returns the statement that takes the place of the query. It must run in the transaction of [Proxy.Create].
func (p Proxy) Call() string { return "SELECT * FROM pg_temp.holdfast_proxy(" + p.arguments() + ")" }

func (p Proxy) arguments() string {
	return strings.Join(pgquery.Numbered("$", 1, len(p.Parameters)), ", ")
}

// RunAs returns statements that run one statement as an owner. The transaction must then be rolled back, and until then it may
// run only statements that depend on no setting and that execute none of the owner's objects.
func RunAs(owner, searchPath, statement string) string {
	body := fmt.Sprintf("BEGIN PERFORM set_config('search_path', %s, true); EXECUTE %s; END", pgquery.Literal(searchPath), pgquery.Literal(statement))
	return createProxy(owner, "() RETURNS void", body) + "; SELECT pg_temp.holdfast_proxy()"
}

// TextOf returns an expression for the text that a client would get for a column. A cast may give another text.
func TextOf(column string) string {
	return "CASE pg_catalog.num_nulls(" + column + ") WHEN 0 THEN pg_catalog.format('%s', " + column + ") END"
}
