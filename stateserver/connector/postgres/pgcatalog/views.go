package pgcatalog

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgrecompute"
)

// DescribeView implements [catalog.Describer].
func (d *Database) DescribeView(ctx context.Context, q catalog.Query) (*catalog.Description, error) {
	described, err := pgrecompute.Describe(ctx, d.pg, pgrecompute.Query{Query: q, Owner: d.view.owner}, d.lockTimeout, d.InspectFunction)
	if errors.As(err, new(*refusal.Error)) {
		return nil, err
	}
	return described, d.explain(err)
}

// MaterializedView is a materialized view of PostgreSQL.
type MaterializedView struct {
	// All names in Definition have their schema.
	ID, Schema, Name, Owner, Definition string
	// Reads has the ids of the relations that the query reads, directly or through ordinary views.
	Reads []string
}

const materializedQuery = `SELECT json_agg(json_build_object('id', v.oid, 'schema', nspname, 'name', relname, 'owner', pg_get_userbyid(relowner),
	'definition', rtrim(pg_get_viewdef(v.oid), ';'), 'reads', ARRAY(
		WITH RECURSIVE walk (reached) AS (
			SELECT v.oid
			UNION
			SELECT refobjid FROM walk JOIN pg_class c ON c.oid = reached AND (c.oid = v.oid OR c.relkind = 'v') JOIN pg_rewrite r ON ev_class = reached
			JOIN pg_depend ON classid = r.tableoid AND objid = r.oid AND refclassid = c.tableoid
		)
		SELECT reached FROM walk WHERE reached <> v.oid ORDER BY 1)) ORDER BY nspname, relname) AS views
FROM pg_class v JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'm'`

// MaterializedViews lists the materialized views that PostgreSQL itself keeps.
func (d *Database) MaterializedViews(ctx context.Context) ([]MaterializedView, error) {
	var found struct{ Views []MaterializedView }
	err := d.inTransaction(ctx, "SET LOCAL search_path = ''", func() error { return d.get(ctx, &found, materializedQuery) })
	return found.Views, err
}

// Findings says what adopting a materialized view would bring about.
type Findings struct {
	// Obstacles has what the adoption could not carry over, and Doubts why the owner's rights would have the view recomputed.
	Warnings, Obstacles, Doubts []string
}

// Neighbours returns the warnings of the installation.
func (d *Database) Neighbours(ctx context.Context) (warnings []string, _ error) {
	err := d.inTransaction(ctx, asJob, func() (err error) {
		warnings, err = pgdeclare.Neighbours(ctx, d.pg)
		return err
	})
	return warnings, err
}

// Rehearse runs the checks of holdfast.adopt_view, and those of the job for a view's owner.
func (d *Database) Rehearse(ctx context.Context, v MaterializedView) (f Findings, _ error) {
	name := postgres.QualifiedName(v.Schema, v.Name)
	err := d.inTransaction(ctx, asJob, func() (err error) {
		if f.Warnings, err = pgdeclare.Effects(ctx, d.pg, v.ID); err != nil {
			return err
		}
		if f.Obstacles, err = pgdeclare.Obstacles(ctx, d.pg, v.ID); err != nil {
			return err
		}
		if f.Doubts, err = pgdeclare.Doubts(ctx, d.pg, v.ID, v.Reads); err != nil {
			return err
		}
		policy, err := d.inspector.PolicyObstacle(ctx, v.ID, name)
		if policy != "" {
			f.Doubts = append(f.Doubts, policy)
		}
		return err
	})
	return f, err
}

// asJob gives a transaction the search path of the job.
const asJob = "SET LOCAL search_path = " + pgdeclare.SafePath

const rowsQuery = `SELECT sum(greatest(reltuples, 0))::int8 AS estimate FROM pg_class
WHERE oid = to_regclass($1) AND relkind <> 'p' OR oid IN (SELECT relid FROM pg_partition_tree(to_regclass($1)) WHERE isleaf)`

// Rows returns the server's estimate of a table's rows.
func (d *Database) Rows(ctx context.Context, schema, name string) (int64, error) {
	rows, err := pgquery.Value[int64](ctx, d.get, rowsQuery, postgres.QualifiedName(schema, name))
	return rows, d.explain(err)
}
