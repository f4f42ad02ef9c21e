package pgsource

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgrecompute"
)

// The source of recomputed views only watches its tables: it reports their changes, and reads no rows (P22).

func (c *config) watches() bool { return c.spec.SQL.GetSource().GetRecomputation() != nil }

func hasNoTables(spec connector.Spec) bool {
	return slices.Equal(spec.Topics, []string{catalog.NoTables})
}

func (c *config) recomputing() pgrecompute.Config {
	return pgrecompute.Config{
		Recomputing: c.spec.Recomputing, Plan: c.spec.SQL.GetSource(), Connect: c.dialForQueries,
		Watch: func(options source.OpenOptions) (pgrecompute.Changes, error) { return newReader(c, options) },
	}
}

// noteChange tells the recomputed views of a separate source that a table has changed.
func (r *sqlConsumer) noteChange(t *followed) {
	if t.plan.watched && r.recomputed != nil {
		r.recomputed.Note(&sqltuple.Record{Op: sqltuple.Upsert, Table: t.plan.index})
	}
}

func (c *config) dialForQueries(ctx context.Context) (*pgconn.PgConn, error) {
	pc, err := c.connectionConfig()
	if err != nil {
		return nil, err
	}
	pc.RuntimeParams["application_name"] = "holdfast"
	return pgconn.ConnectConfig(ctx, pc)
}

// skipReading ends the reading of a table at a snapshot that counts, without any rows.
func (r *sqlConsumer) skipReading(ctx context.Context, t *followed) error {
	seen, err := r.beginReading(ctx, r.db, t)
	if seen == nil || err != nil {
		return err
	}
	if err := r.db.commit(ctx); err != nil {
		return err
	}
	if err := r.db.makeDurable(ctx, seen); err != nil {
		return err
	}
	t.Reading.Snapshot = seen
	t.Reading.Whole = true
	r.state.Seen = max(r.state.Seen, seen.End)
	return nil
}
