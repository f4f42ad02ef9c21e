package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/sqlsink"
)

// The package internal/sqlsink writes the results of SQL jobs, and keeps their registry. This file connects it, and exports its names.

// These types describe the registry of a database.
type (
	// Registry is a connection to a database's record of the jobs that write to it. It is not safe for concurrent use.
	Registry = sqlsink.Registry
	// Owner is a SQL job, as a database knows it.
	Owner = sqlsink.Owner
	// Table says what has become of the table of a result.
	Table = sqlsink.Table
	// Findings is what the leader of a job learns from a database.
	Findings = sqlsink.Findings
	// Progress is a row of holdfast_progress.
	Progress = sqlsink.Progress
	// Pulse is what the leader asks a database several times a second.
	Pulse = sqlsink.Pulse
	// Stray is the slot or the publication of a job with the same name on another cluster.
	Stray = sqlsink.Stray
	// RivalError refuses a job because another one is running in its place.
	RivalError = sqlsink.RivalError
)

const (
	// Diverged is a key in the metadata of a sink's problem. It is set if computing the results again would end the problem.
	Diverged = sqlsink.Diverged
	// Confirmation is the setting whose value `ready` says that the subscribers have what Holdfast is about to create.
	Confirmation = pgquery.Confirmation
	// DumpsConfirmation is the setting whose value `ready` accepts that a role can no longer dump the whole database.
	DumpsConfirmation = pgsession.DumpsConfirmation
	// IsRestoring is the SQL condition that pg_restore is connected.
	IsRestoring = pgsession.IsRestoring
)

// ErrNoRegistry means that the user may not create or use the tables of the registry. A job can run without them.
var ErrNoRegistry = sqlsink.ErrNoRegistry

// catalogTimeout bounds a statement of the planner or of a registry.
const catalogTimeout = time.Minute

// OpenRegistry connects with the properties of the connector.
func OpenRegistry(ctx context.Context, properties map[string]string, env *connector.Env, owner Owner) (*Registry, error) {
	database, err := DatabaseOf(properties)
	if err != nil {
		return nil, err
	}
	return sqlsink.OpenRegistry(ctx, resultDatabase{config{Settings: Settings{Timeout: catalogTimeout}, Database: database}, env}, owner)
}

// JobOf returns the name of the job that has created a table for a materialized view, [catalog.UnknownJob], or "". If the table is missing,
// it returns the job that had one of that name.
func JobOf(ctx context.Context, pg *pgconn.PgConn, schema, name string) (string, error) {
	return sqlsink.JobOf(ctx, &pgsession.Session{PG: pg, Timeout: catalogTimeout}, QualifiedName(schema, name))
}

// resultDatabase implements [sqlsink.Database].
type resultDatabase struct {
	config
	env *connector.Env
}

// Open implements [sqlsink.Database].
func (d resultDatabase) Open(ctx context.Context, configure func(*pgconn.Config)) (*pgsession.Session, error) {
	return d.connect(ctx, d.env, configure)
}

// IsAt implements [sqlsink.Database].
func (d resultDatabase) IsAt(properties map[string]string) bool {
	other, err := DatabaseOf(properties)
	return err == nil && other.Place() == d.Place()
}

// NewBatch implements [sqlsink.Database].
func (d resultDatabase) NewBatch(ctx context.Context, to *pgsession.Committer, spec sqlsink.TableSpec) (sqlsink.Batch, error) {
	d.table = spec.Name
	d.Key = spec.Key
	d.isResolved = true
	t, err := describe(ctx, to.DB, d.config)
	if err != nil {
		return nil, err
	}
	t.setsKey = true
	return newBatch(&target{config: d.config, Committer: to}, t, spec)
}

// Explain implements [sqlsink.Database].
func (d resultDatabase) Explain(err error) error { return d.explain(err) }

// Blame implements [sqlsink.Database].
func (resultDatabase) Blame(name string, err error) error { return (&table{name: name}).blame(err) }
