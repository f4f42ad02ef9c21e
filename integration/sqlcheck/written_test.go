//go:build full

package sqlcheck_test

import (
	"cmp"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

// statements returns the statements of a file in testdata, which each end with a semicolon at the end of a line.
func statements(t *testing.T, name string) []string {
	text, err := os.ReadFile(filepath.Join("testdata", name))
	require.NoError(t, err)
	return strings.Split(strings.TrimSuffix(string(text), ";\n"), ";\n")
}

var showPlans = flag.Bool("sql.explain", false, "log the plans of TPC-H")

func TestTPCH_EqualsPostgreSQL(t *testing.T) {
	d := startDatabase(t)
	d.reset(strings.Join(statements(t, "tpch_schema.sql"), ";"), "region", "nation", "supplier", "customer", "part", "partsupp", "orders", "lineitem")
	var all []*comparison
	for i, query := range statements(t, "tpch_queries.sql") {
		all = append(all, d.compare(uint64(i), asView(query), query))
	}
	d.follow("TPC-H", all, slices.Repeat(statements(t, "tpch_changes.sql"), 2))
	for _, c := range all {
		if c.filled < c.answers/2 {
			t.Errorf("only %d of %d answers had rows:\n%s", c.filled, c.answers, c.script)
		}
		if rows := d.run(c.queries[0]).Rows; len(rows) == 1 && rows[0][0] == nil {
			t.Errorf("the query aggregates no rows:\n%s", c.script)
		}
		explained := plan.Explain(c.plan)
		if *showPlans {
			t.Logf("%.6s\n%s", c.queries[0], explained)
		}
		comparesWithTotal := strings.Contains(c.script, "-- Q11") || strings.Contains(c.script, "-- Q22")
		if strings.Contains(explained, "warning") && !comparesWithTotal {
			t.Errorf("want only joins with keys, got:\n%s", explained)
		}
	}
}

func startWritten(t *testing.T) *database {
	d := startDatabase(t)
	d.reset(strings.Join(statements(t, "schema.sql"), ";"), "a", "b")
	return d
}

func TestWritten_EqualsPostgreSQL(t *testing.T) {
	d := startWritten(t)
	functions := strings.Join(statements(t, "functions.sql"), ";") + ";"
	d.run(functions)
	var all []*comparison
	for i, query := range statements(t, "queries.sql") {
		all = append(all, d.compare(uint64(i), functions+asView(query), query))
	}
	all = append(all,
		d.compare(0, "INSERT INTO b (n, id, t, k) SELECT n, id, n, '7' FROM a", "SELECT n::numeric(6,2), id::bigint, n::text AS t, 7::smallint AS k FROM a"),
		d.compare(0, "WITH x AS (TABLE a) INSERT INTO b SELECT -id, k FROM x", "SELECT -id::bigint AS id, k::smallint FROM a"))
	d.follow("queries.sql", all, statements(t, "changes.sql"))
}

func TestSubqueries_Written(t *testing.T) {
	d := startWritten(t)
	functions := strings.Join(statements(t, "functions.sql"), ";") + ";"
	d.run(functions)
	var all []*comparison
	for i, query := range statements(t, "subqueries.sql") {
		all = append(all, d.compare(uint64(i), functions+asView(query), query))
	}
	d.follow("subqueries.sql", all, statements(t, "changes.sql"))
}

func TestWritten_HasTheOrderOfPostgreSQL(t *testing.T) {
	d := startWritten(t)
	changes := d.changes()
	for _, query := range []string{
		"SELECT s FROM a ORDER BY k DESC, -id",
		"SELECT k FROM a GROUP BY k ORDER BY count(*) DESC, k NULLS FIRST LIMIT 3",
		"SELECT s FROM a UNION ALL SELECT t FROM b ORDER BY 1 DESC NULLS LAST",
		"SELECT DISTINCT ON (k) id FROM a ORDER BY k DESC, id",
	} {
		c := d.compare(0, query, query)
		require.NoError(t, cmp.Or(c.feed(changes), c.check()))
		want := d.run(query).Rows
		for i, row := range c.job.Rows(len(c.plan.Operators)-1, 0) {
			if got := *cmp.Or(row[0], new("")); got != string(want[i][0]) {
				t.Errorf("%s: row %d is %q, want %q", query, i, got, want[i][0])
			}
		}
	}
}

func TestWritten_RefusedAsByPostgreSQL(t *testing.T) { startWritten(t).checkMistakes(t) }

func (d *database) checkMistakes(t *testing.T) {
	for _, query := range statements(t, "mistakes.sql") {
		var want *pgconn.PgError
		if _, err := d.try(query); !errors.As(err, &want) {
			t.Errorf("%s: PostgreSQL returns %v, want an error", query, err)
			continue
		}
		var got *refusal.Error
		if _, err := d.compile(query); !errors.As(err, &got) || got.Code != want.Code {
			t.Errorf("%s: got %#v, want %v", query, err, want)
		}
	}
}
