package sqlsink

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// writeOwnTables writes the tables of a script, as a job would that has only the writable ones.
func (c *buildCommit) writeOwnTables(ctx context.Context) error {
	builds := c.buildsWhere((*build).isWritable)
	names := lists.Map(builds, func(b *build) string { return b.result.name })
	if err := c.findLocked(ctx, builds, names); err != nil {
		return err
	}
	if builds = c.buildsWhere((*build).isWritable); len(builds) == 0 {
		return nil
	}
	to := *c.to
	to.results = lists.Map(builds, func(b *build) *result { return b.result })
	written, err := writeTables(ctx, sqlCommit{
		to: &to, out: c.out, records: c.recordsOf(builds), follow: func(*sqlCommit, []tuple.Field) error { return nil },
		storeTokens: func(c *sqlCommit, ctx context.Context) error { return c.claimFor(ctx, builds) },
	})
	if i := slices.Index(to.results, to.writing); i >= 0 {
		c.culprit = builds[i]
	}
	for i := 0; err == nil && i < len(builds); i++ {
		builds[i].isDoubted = written.seals.doubts[i] != ""
	}
	return err
}

// claimFor checks that each view's table belongs to its build. The row in holdfast_views has the build's id in place of a token.
func (c *sqlCommit) claimFor(ctx context.Context, builds []*build) error {
	tokens := map[string]string{}
	for _, b := range builds {
		c.to.writing = b.result
		switch stored := c.views[b.result.planned]; {
		case !b.result.owned:
		case !stored.exists:
			return b.result.lostProblem()
		case stored.token == b.Id, stored.token == noRelease, stored.token == b.from && b.Inherited:
			tokens[b.result.planned] = b.Id
		default:
			return b.result.divergence()
		}
	}
	c.to.writing = nil
	return c.to.storeTokens(ctx, tokens)
}

// writeDeclaredTables writes the tables that the database has declared.
func (c *buildCommit) writeDeclaredTables(ctx context.Context) error {
	builds := c.buildsWhere(func(b *build) bool { return b.isWritable() && (b.hasRows || b.hasBacklog) })
	if len(builds) == 0 {
		return nil
	}
	slices.SortStableFunc(builds, func(a, b *build) int { return cmp.Compare(a.Declaration.Owner, b.Declaration.Owner) }) // each change of owner costs DDL
	tables, err := c.openDeclaredTables(ctx, builds)
	if err != nil {
		return err
	}
	err = c.recordsOf(builds)(ctx, func(r *tuple.Record) error {
		err := writeDeclared(ctx, tables[r.Table], r)
		if err != nil {
			c.culprit = builds[r.Table]
		}
		return err
	})
	for i := 0; err == nil && i < len(builds); i++ {
		c.culprit = builds[i]
		if c.culprit.isWritable() {
			err = tables[i].Close(ctx)
		}
	}
	return err
}

func (c *buildCommit) openDeclaredTables(ctx context.Context, builds []*build) ([]*pgdeclare.Table, error) {
	declared := lists.Map(builds, (*build).GetDeclaration)
	if err := c.to.DB.Exec(ctx, fmt.Sprintf("SET LOCAL statement_timeout = %d", c.to.DB.Timeout.Milliseconds())); err != nil {
		return nil, err
	}
	tables, err := pgdeclare.OpenTables(ctx, c.to.DB.PG, declared)
	if err != nil {
		return nil, err
	}
	var oids []string
	for i, t := range tables {
		oids = append(oids, fmt.Sprint(t.OID))
		if t.OID == 0 {
			builds[i].next.Problem = lostRows
		}
	}
	return tables, c.findLocked(ctx, builds, oids)
}

func writeDeclared(ctx context.Context, t *pgdeclare.Table, r *tuple.Record) error {
	switch r.Op {
	case tuple.Clear:
		return t.Clear(ctx)
	case tuple.Insert:
		return t.Add(ctx, r.New, 1)
	case tuple.Delete:
		return t.Add(ctx, r.Old, -1)
	}
	return nil
}
