package sqlsink

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// This file has all that depends on the kind of a job.

// A mode says how the results of a gate are written.
type mode struct {
	// isInstalled is set if the job's leader installs the tables of Holdfast, in the schema holdfast.
	isInstalled bool
	wrap        func(t *target, login string) publish.Target
	// `needed` has the tables of Holdfast that every commit needs. No result may have the name of a table in `reserved`.
	needed, reserved []pgsession.Table
	commit           func(context.Context, *target, *publish.Output) error
	// The other fields are the steps of writeBuilds. writeRows calls writeTables, perhaps several times.
	begin, writeRows, writeTables, end func(*buildCommit, context.Context) error
}

var ownTables = []pgsession.Table{
	pgsession.Markers, pgsession.Rejected, pgsession.Provisional, pgsession.Views, pgsession.Positions, pgsession.Labels, pgsession.Targets,
	pgsession.Owners, pgsession.Progress, pgsession.Backlog,
}

func modeOf(gate *planv1.Gate) mode {
	m := mode{
		wrap:   func(t *target, _ string) publish.Target { return t },
		needed: []pgsession.Table{pgsession.Markers, pgsession.Positions}, reserved: ownTables, commit: writeFirstPlan,
		begin: (*buildCommit).ensureTables, writeRows: (*buildCommit).writeTogether, writeTables: (*buildCommit).writeOwnTables, end: (*buildCommit).writePositions,
	}
	if gate.GetSeries() != "" {
		m.needed = append(m.needed, pgsession.Progress, pgsession.Backlog)
		m.commit = writeBuilds
	}
	if gate.GetIndependent() {
		m.writeRows = (*buildCommit).writeIndependently
	}
	if gate.GetDeclared() {
		m.isInstalled = true
		m.wrap = share
		m.reserved = nil
		m.begin = (*buildCommit).lockServing
		m.writeTables = (*buildCommit).writeDeclaredTables
		m.end = func(*buildCommit, context.Context) error { return nil }
	}
	return m
}

// connect opens a session. isInstalled is as in the mode.
func connect(ctx context.Context, database Database, isInstalled bool) (*pgsession.Session, error) {
	db, err := database.Open(ctx, func(c *pgconn.Config) {
		if isInstalled {
			c.RuntimeParams["search_path"] = pgdeclare.SafePath
		}
	})
	if err != nil {
		return nil, err
	}
	db.IsInstalled = isInstalled
	db.HasAskedSubscribers = true
	if err := db.CheckDirect(ctx); err != nil {
		pgquery.HangUp(db.PG)
		return nil, err
	}
	return db, nil
}

// OpenRegistry connects to the database of a job.
func OpenRegistry(ctx context.Context, database Database, owner Owner) (*Registry, error) {
	r := &Registry{database: database, owner: owner, install: (*Registry).createTables, awaited: "false"}
	if owner.Serves {
		r.install = func(*Registry, context.Context) error { return nil }
		r.awaited = pgdeclare.IsAwaited
	}
	var err error
	if r.db, err = connect(ctx, database, owner.Serves); err != nil {
		return nil, database.Explain(err)
	}
	if r.db.IsDirect {
		err = r.db.Exec(ctx, "SET plan_cache_mode = force_generic_plan; SET jit = off")
	}
	if err != nil {
		r.Close()
		return nil, database.Explain(err)
	}
	return r, nil
}

// migrate installs the schema of a served job, outside any transaction, unless that schema is known to be this release's.
func (r *Registry) migrate(ctx context.Context, isInstalled bool) error {
	if !r.owner.Serves || isInstalled && r.migrated {
		return nil
	}
	err := pgdeclare.Install(ctx, r.db.PG)
	r.migrated = r.migrated || err == nil
	return err
}
