package pgcatalog

import (
	"cmp"
	"context"
	"errors"
	"maps"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
)

// ErrLocked means that a view could not be planned now, and should be tried again.
var ErrLocked = errors.New("another session has locked a table or view that the query reads")

// Over is like [Open] on a connection that the caller keeps, and whose search path is [pgdeclare.SafePath]. The Database opens no other
// connection, and hardly waits for locks.
func Over(ctx context.Context, pg *pgconn.PgConn, properties map[string]string, env *connector.Env) (*Database, error) {
	address, err := postgres.DatabaseOf(properties)
	if err != nil {
		return nil, err
	}
	d := &Database{pg: pg, borrowed: true, place: address.Place(), lockTimeout: "300ms"}
	if d.inspector, err = pgsource.NewInspector(pg, properties, env); err != nil {
		return nil, err
	}
	d.inspector.ForServing()
	return d, d.explain(d.readInfo(ctx))
}

// declaredView is the view for which a Database answers.
type declaredView struct {
	owner, searchPath string
	// `schemas` is the resolved search path, as the text of an array.
	schemas string
	// `locked` is set once a query has given up on a lock. The planner may take that for a reason to recompute.
	locked bool
}

// schemasQuery sets a search path only for its own execution.
const schemasQuery = "SELECT CASE WHEN set_config('search_path', $1, true) IS NOT NULL THEN (name 'pg_catalog' || current_schemas(false))::text END AS schemas"

// ForView calls `plan` with a catalog that has the settings of a declared view, and that runs users' code as its owner. The session
// must not be in a transaction. It is as before afterwards, or closed. The error is that of `plan`, [ErrLocked], or the database's.
func (d *Database) ForView(ctx context.Context, v pgdeclare.View, plan func(catalog.Database) error) error {
	schemas, err := pgquery.Value[string](ctx, d.get, schemasQuery, v.Settings["search_path"])
	if err != nil {
		return d.explain(err)
	}
	own, inspector := *d, *d.inspector // the inspector remembers the server's set-up, which the user may correct
	own.inspector = &inspector
	own.info = catalog.Info{}
	own.view = declaredView{owner: v.Owner, searchPath: v.Settings["search_path"], schemas: schemas}
	settings := map[string]string{"lock_timeout": d.lockTimeout, "row_security": "on", "standard_conforming_strings": "on"}
	maps.Copy(settings, v.Settings)
	settings["search_path"] = pgdeclare.SafePath
	former, err := d.set(ctx, settings)
	if err != nil {
		return d.explain(err)
	}
	if err = d.explain(own.readInfo(ctx)); err == nil {
		own.info.Schema = v.Schema
		own.info.Owner = v.Owner
		own.info.Settings["search_path"] = own.view.searchPath
		err = plan(&own)
	}
	if _, failure := d.set(ctx, former); failure != nil {
		pgquery.HangUp(d.pg)
		return cmp.Or(err, d.explain(failure))
	}
	if own.view.locked {
		return ErrLocked
	}
	return err
}

const setQuery = `SELECT json_object_agg(key, former) AS former
FROM (SELECT key, current_setting(key) AS former, set_config(key, value, false) FROM json_each_text($1)) changed`

// set changes settings of the session, and returns their former values.
func (d *Database) set(ctx context.Context, settings map[string]string) (map[string]string, error) {
	return pgquery.Value[map[string]string](ctx, d.get, setQuery, pgquery.JSON(settings))
}

// accessQuery also covers definitions, which a plan names without any view's privileges being checked for them.
const accessQuery = `SELECT CASE WHEN relnamespace IN ('holdfast'::regnamespace, to_regnamespace('holdfast_definitions'))
	AND NOT has_table_privilege(r.oid, v.oid, 'SELECT')
	THEN format('the role %I may not read %s', rolname, v.oid::regclass) ELSE holdfast.access_doubt(v.oid, r.oid) END AS doubt
FROM pg_class v, pg_roles r WHERE v.oid = to_regclass($1) AND rolname = $2`

// checkAccess keeps an ordinary view from being inlined if it may show the owner less than it shows the job's user.
func (d *Database) checkAccess(ctx context.Context, t *catalog.Table) error {
	if t.Definition == "" || !pgdeclare.NeedsProxy(d.pg, d.view.owner) {
		return nil
	}
	found := struct{ Doubt *string }{new("the view or its owner was renamed meanwhile")}
	err := d.get(ctx, &found, accessQuery, t.QuotedName(), d.view.owner)
	if found.Doubt != nil {
		t.Definition = ""
		t.Unfollowable = *found.Doubt
	}
	return err
}

// Only is a [catalog.Catalog] that reaches nothing but one database.
type Only struct {
	Served catalog.Database
	// NoFiles is the answer to a query that reads files.
	NoFiles error
}

// Database implements [catalog.Catalog].
func (c Only) Database(context.Context, map[string]string) (catalog.Database, error) {
	return c.Served, nil
}

// FileColumns implements [catalog.Catalog].
func (c Only) FileColumns(context.Context, *planv1.Connector) ([]*planv1.Column, error) {
	return nil, c.NoFiles
}
