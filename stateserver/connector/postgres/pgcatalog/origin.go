package pgcatalog

import (
	"context"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// Origin says where a database comes from.
type Origin struct {
	// Lineage is equal for a database and its physical copies. It is empty if the server does not tell.
	Lineage string
	Standby bool
}

// Origin returns as much of the database's origin as the user may see.
func (d *Database) Origin(ctx context.Context) (o Origin) {
	_ = d.get(ctx, &o, "SELECT pg_is_in_recovery() AS standby")
	_ = d.get(ctx, &o, "SELECT concat(system_identifier, '/', oid) AS lineage FROM pg_control_system(), pg_database WHERE datname = current_database()")
	return o
}

// LostView implements [catalog.ViewKeeper].
func (d *Database) LostView(ctx context.Context, schema, name string) (string, error) {
	job, err := postgres.JobOf(ctx, d.pg, schema, name)
	return job, d.explain(err)
}
