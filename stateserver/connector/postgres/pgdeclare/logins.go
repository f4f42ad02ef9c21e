package pgdeclare

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// undefinedFunction is the error of a schema that the job's leader has yet to migrate.
const undefinedFunction = "42883"

// CheckLogin refuses the view with an ID if the session's login could get other rows from its query than its owner (rule D11).
// It must follow the planning or the run of that query, outside their transaction, because a function may be replaced at any time.
func CheckLogin(ctx context.Context, pg *pgconn.PgConn, id, owner string) error {
	if !NeedsProxy(pg, owner) {
		return nil
	}
	problem, err := pgquery.Ask(ctx, pg, "SELECT holdfast.login_problem(definition, owner, options) FROM holdfast.links WHERE id = $1", id)
	switch {
	case pgquery.HasCode(err, undefinedFunction):
		return nil
	case problem != "":
		return refusal.At(-1, pgquery.NoPrivilege, "%s", problem)
	}
	return err
}
