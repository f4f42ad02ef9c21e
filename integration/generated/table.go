package generated

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// WithPostgres starts the PostgreSQL that jobs with a table need, and returns the rig.
func (r *Rig) WithPostgres() *Rig {
	r.t.Helper()
	r.postgres = "postgres://postgres@" + postgrestest.Start(r.t, "max_connections=300").Address + "/shop"
	var err error
	r.database, err = pgx.Connect(r.t.Context(), r.postgres+"?sslmode=disable")
	require.NoError(r.t, err)
	r.t.Cleanup(func() { _ = r.database.Close(context.Background()) })
	return r
}

// createTable gives a job with a table its own in the rig's PostgreSQL.
func (x *run) createTable() error {
	if !x.Job.Table {
		return nil
	}
	table := &job.Table{URL: x.postgres, Name: strings.ReplaceAll(x.request.Name, "-", "_"), Key: []string{"node", "key", "tag"}, Final: true}
	if x.Job.Latest {
		table.Key, table.Final = table.Key[:2], false
	}
	if x.Job.Bare || keepsWindows(x.Job) && slices.ContainsFunc(x.Rounds, endsTime) { // with final(), the windows would close
		table.Final = false
	}
	x.request.Table = table
	_, err := x.query("CREATE TABLE " + table.Name + " (node text, key text, tag text, n bigint, PRIMARY KEY (" + strings.Join(table.Key, ", ") + "))")
	return err
}

// readTable returns the rows of the job's table as lines.
func (x *run) readTable() ([]string, error) {
	if x.request.Table == nil {
		return nil, nil
	}
	return x.query("SELECT concat_ws(' ', node, key, tag, n) FROM " + x.request.Table.Name)
}

// compareResults returns how the rows of the job's table, and the lines of its topic or files, differ from the reference.
func (x *run) compareResults(rows, lines []string) []string {
	if x.request.Table == nil {
		return differences(x.want.Lines, lines)
	}
	problems := differences(x.want.Lines, rows)
	if x.request.Table.Final {
		for _, problem := range differences(x.want.Lines, lines) {
			problems = append(problems, "after final(): "+problem)
		}
	}
	return problems
}

func (r *Rig) query(sql string) ([]string, error) {
	r.querying.Lock()
	defer r.querying.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), r.Patience)
	defer cancel()
	rows, err := r.database.Query(ctx, sql, pgx.QueryExecModeSimpleProtocol)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
