package pgcatalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// resolvedView is the view that holds a query while it is resolved.
const resolvedView = "pg_temp.holdfast_resolved"

const typesQuery = `SELECT min(attrelid)::int8 AS oid,
	json_agg(json_build_object('typename', format_type(atttypid, -1), 'isdomain', typtype = 'd') ORDER BY attnum) AS columns
FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = to_regclass($1) AND attnum > 0`

// Resolve implements [catalog.Computer]. It creates a view in a transaction that it rolls back.
func (d *Database) Resolve(ctx context.Context, query string, settings map[string]string) (*catalog.Resolved, error) {
	defer d.end(ctx)
	err := d.createResolved(ctx, query, settings)
	if server, ok := errors.AsType[*pgconn.PgError](err); ok && refusesQuery(server) {
		return nil, value.Errorf(server.Code, "%s", server.Message)
	}
	if err != nil {
		return nil, d.explain(err)
	}
	definition, hidden, err := d.inspector.PrintView(ctx, resolvedView)
	if err != nil {
		return nil, d.explain(err)
	}
	if hidden != "" {
		return nil, value.Errorf(value.CodeUnsupported, "the query uses the %s, which Holdfast cannot compute", hidden)
	}
	columns, err := d.resolvedColumns(ctx)
	return &catalog.Resolved{Definition: definition, Columns: columns}, d.explain(err)
}

// refusesQuery reports whether another attempt would fail too: for the query's text or constants, for a missing privilege, or on a replica.
func refusesQuery(e *pgconn.PgError) bool {
	return postgres.CausedByData(e) || slices.Contains([]string{"0A", "25", "3F", "42", "54"}, e.Code[:2])
}

// createResolved leaves a transaction with the settings for printing. Even parsing can run users' code, such as the checks of a domain, so
// the owner of a declared view creates the view, and none of that role's settings or statements remains.
func (d *Database) createResolved(ctx context.Context, query string, settings map[string]string) error {
	begin := fmt.Sprintf("BEGIN READ WRITE; SET LOCAL jit = off; SET LOCAL standard_conforming_strings = on; SET LOCAL lock_timeout = '%s'; "+
		"SET LOCAL statement_timeout = %d; ", d.lockTimeout, (2 * constantTimeout).Milliseconds())
	given, path, needsProxy := map[string]string{}, settings["search_path"], pgdeclare.NeedsProxy(d.pg, d.view.owner)
	maps.Copy(given, settings)
	if needsProxy || path == "" {
		delete(given, "search_path")
	}
	if err := d.pg.Exec(ctx, begin+pgquery.SetLocal(given)).Close(); err != nil {
		return err
	}
	create := "CREATE VIEW " + resolvedView + " AS " + query
	const reset = "SET LOCAL search_path = " + pgdeclare.SafePath + "; " + exactConstants
	if needsProxy {
		asOwner := pgdeclare.RunAs(d.view.owner, cmp.Or(path, pgdeclare.SafePath), create)
		err := d.pg.Exec(ctx, asOwner+"; "+reset+"; "+pgdeclare.ForgetStatements).Close()
		if err != nil && d.pg.Exec(ctx, "ROLLBACK; "+pgdeclare.ForgetStatements).Close() != nil {
			pgquery.HangUp(d.pg)
		}
		return err
	}
	if _, err := pgquery.Ask(ctx, d.pg, create); err != nil {
		return err
	}
	return d.pg.Exec(ctx, reset).Close()
}

func (d *Database) resolvedColumns(ctx context.Context) ([]catalog.ResolvedColumn, error) {
	var found struct {
		OID     uint32
		Columns []catalog.ResolvedColumn
	}
	if err := d.get(ctx, &found, typesQuery, resolvedView); err != nil {
		return nil, err
	}
	planned, err := postgres.PlanColumns(ctx, d.pg, found.OID)
	for i, c := range planned {
		found.Columns[i].Column = c.Column
	}
	return found.Columns, err
}
