//go:build full

package pgcheck

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const (
	recursion = "WITH RECURSIVE r AS (SELECT id FROM t UNION SELECT id / 2 FROM r) SELECT id FROM r"
	schema    = `CREATE TABLE t (id int PRIMARY KEY); CREATE UNLOGGED TABLE scratch (id int PRIMARY KEY);
		CREATE MATERIALIZED VIEW base AS TABLE t; CREATE MATERIALIZED VIEW above AS SELECT count(*) FROM base;
		CREATE MATERIALIZED VIEW tree AS ` + recursion + "; CREATE MATERIALIZED VIEW leaves AS TABLE tree WITH NO DATA"
	create = "CREATE MATERIALIZED VIEW v "
)

func load(t *testing.T, server *postgrestest.Server) map[string]string {
	server.Query(t, schema)
	return loginTo(t, server)
}

func loginTo(t *testing.T, server *postgrestest.Server) map[string]string {
	t.Setenv("HOLDFAST_SECRET_PG", postgrestest.Password)
	return map[string]string{"url": server.URL(), "password": "${env:HOLDFAST_SECRET_PG}"}
}

// expectModes plans scripts. Their modes or their refusals must have all the given texts.
func expectModes(t *testing.T, login map[string]string, wanted map[string][]string) {
	db, err := pgcatalog.Open(t.Context(), login, &connector.Env{})
	require.NoError(t, err)
	defer db.Close()
	for text, parts := range wanted {
		var got string
		script, err := plan.Compile(t.Context(), plan.Request{Text: text, Database: login, Catalog: pgcatalog.Only{Served: db}})
		if refused, ok := errors.AsType[*refusal.Error](err); ok {
			got = refused.Render(text)
		} else {
			require.NoError(t, err)
			got = plan.ExplainViews(script.Plan)
		}
		for _, part := range parts {
			if !strings.Contains(got, part) {
				t.Errorf("%s\ngives %s\nwant %q", text, got, part)
			}
		}
	}
}

func TestCheck_NeedsNoReplication(t *testing.T) {
	login := load(t, postgrestest.Start(t))
	report, err := Check(t.Context(), login, &connector.Env{})
	require.NoError(t, err)
	var modes []string
	for _, v := range report.Views {
		modes = append(modes, v.Name+" "+v.Mode)
	}
	if got, want := strings.Join(modes, ", "), "above incremental, base incremental, leaves incremental, tree recomputed"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if len(report.SetUp) != 1 || !strings.Contains(report.SetUp[0], "wal_level") {
		t.Errorf("the set-up is %q, want wal_level", report.SetUp)
	}
	expectModes(t, login, map[string][]string{
		create + "AS TABLE t":                            {"wal_level", "add WITH (mode = 'recomputed')"},
		create + "WITH (mode = 'recomputed') AS TABLE t": {"v: recomputed", "at intervals"},
	})
}

func TestCheck_FindsObstaclesAndSizes(t *testing.T) {
	server := postgrestest.StartLogical(t)
	login := load(t, server)
	server.Query(t, `CREATE FUNCTION whole() RETURNS SETOF leaves LANGUAGE sql AS 'TABLE leaves';
		CREATE MATERIALIZED VIEW places AS SELECT id, rank() OVER (ORDER BY id) FROM base;
		RESET ROLE; UPDATE pg_class SET reltuples = 2e6 WHERE relname = 't'`)
	report, err := Check(t.Context(), login, &connector.Env{})
	require.NoError(t, err)
	if leaves := report.Views[2]; leaves.Mode != Refused || !strings.Contains(leaves.Reasons[0], "function public.whole()") {
		t.Errorf("got %+v, want a refusal because of the function", leaves)
	}
	if len(report.Warnings) != 1 || !strings.Contains(report.Warnings[0], "public.places has a window function over t") {
		t.Errorf("got the warnings %q, want one about the size of places", report.Warnings)
	}
}

func TestCheck_ProposesALagForTheClock(t *testing.T) {
	server := postgrestest.StartLogical(t)
	login := load(t, server)
	server.Query(t, `CREATE VIEW stamps AS SELECT id, now() AS at FROM t; CREATE MATERIALIZED VIEW "Stamped" AS TABLE stamps;
		CREATE MATERIALIZED VIEW timed AS SELECT clock_timestamp(); CREATE MATERIALIZED VIEW daily AS SELECT id, current_date FROM t`)
	report, err := Check(t.Context(), login, &connector.Env{})
	require.NoError(t, err)
	got := strings.Join(report.Warnings, "\n")
	if strings.Count(got, "set_lag") != 2 || !strings.Contains(got, `set_lag('"public"."Stamped"', `) || !strings.Contains(got, "set_lag('public.timed', ") {
		t.Errorf("got %s, want lags for Stamped and timed", got)
	}
}

func TestCheck_WarnsOfTheIntervalStyleOfRails(t *testing.T) {
	server := postgrestest.StartLogical(t)
	login := load(t, server)
	server.Query(t, `CREATE TABLE calls (id int PRIMARY KEY, took interval);
		CREATE MATERIALIZED VIEW whole AS SELECT to_jsonb(calls) FROM calls; CREATE MATERIALIZED VIEW part AS SELECT took::text FROM calls`)
	report, err := Check(t.Context(), login, &connector.Env{})
	require.NoError(t, err)
	if len(report.Warnings) != 1 || !strings.HasPrefix(report.Warnings[0], "public.whole ") || !strings.HasSuffix(report.Warnings[0], "= postgres") {
		t.Errorf("got the warnings %q, want one about the intervals of whole", report.Warnings)
	}
}

// notIncremental returns what a check says of each view that would not be incremental.
func notIncremental(t *testing.T, login map[string]string) (lines []string) {
	report, err := Check(t.Context(), login, &connector.Env{})
	require.NoError(t, err)
	for _, v := range report.Views {
		if v.Mode != "incremental" && v.Name != "tree" {
			lines = append(lines, fmt.Sprint(v.Name, " ", v.Mode, " ", v.Reasons))
		}
	}
	return lines
}

func TestCheck_RecomputesTheLargestViewsOfAFullJob(t *testing.T) {
	server := postgrestest.StartLogical(t)
	login := load(t, server)
	for i, joins := range []int{100, 135, 100, 100, 100, 100, 100, 100} {
		var query strings.Builder
		for j := range joins {
			fmt.Fprintf(&query, " LEFT JOIN t t%d ON t%[1]d.id / 2 = t.id + %[1]d", j)
		}
		server.Query(t, fmt.Sprintf("CREATE MATERIALIZED VIEW v%d AS SELECT t.id FROM t %s WITH NO DATA", i, &query))
	}
	if got := notIncremental(t, login); len(got) != 1 || !strings.HasPrefix(got[0], "v1 recomputed") || !strings.Contains(got[0], "states") {
		t.Errorf("got %q, want v1 to be recomputed because of the states", got)
	}
}

func TestCheck_RefusesTheViewsBeyondTheLimitOfAJob(t *testing.T) {
	server := postgrestest.StartLogical(t)
	login := load(t, server)
	server.Query(t, "DO $$BEGIN FOR i IN 105..357 LOOP EXECUTE format('CREATE MATERIALIZED VIEW v%s AS TABLE t', i); END LOOP; END$$")
	if got := notIncremental(t, login); len(got) != 1 || !strings.HasPrefix(got[0], "v357 refused [a job may have at most 256 views") {
		t.Errorf("got %q, want the last view to be refused", got)
	}
}

func TestModes(t *testing.T) {
	const tree = "CREATE VIEW other.w (n) AS " + recursion + ";\n"
	expectModes(t, load(t, postgrestest.StartLogical(t)), map[string][]string{
		create + "WITH (fillfactor='70') AS TABLE t WITH NO DATA;":              {"v: incremental"},
		create + "AS " + recursion + " -- the end":                              {"WITH RECURSIVE", "after a change of t"},
		create + "AS SELECT random() FROM (" + recursion + ") r, base, scratch": {"WITH RECURSIVE", "random", "maintain it too", "unlogged", "at intervals"},
		create + "AS " + recursion + " WHERE 'today'::text::date > 'epoch'":     {"at intervals, because the query reads the clock"},
		create + "WITH (mode = incremental) AS " + recursion:                    {"line 1", "WITH RECURSIVE is not supported"},
		create + "WITH (mode = 'fast') AS TABLE t":                              {"must be auto, incremental or recomputed"},
		`SET "sql.mode" = recomputed;` + create + "AS TABLE t":                  {"was demanded"},
		create + "AS SELECT idd FROM t":                                         {"column 38", `"id"`},
		create + "AS WITH d AS (DELETE FROM t RETURNING id) TABLE d":            {"data-modifying"},
		create + "AS TABLE base; CREATE MATERIALIZED VIEW w AS TABLE base":      {"v: recomputed", "w: recomputed"},
		tree + create + "AS SELECT w.n FROM other.w":                            {"v: recomputed"},
		tree + create + "AS SELECT 'é' FROM other.w WHERE nope":                 {`line 2, column 61: column "nope" does not exist`},
		tree + "TABLE other.w":                                                  {"line 1", "WITH RECURSIVE is not supported"},
		"CREATE VIEW w AS SELECT nope;" + create + "AS TABLE t":                 {`column "nope" does not exist`},
		`CREATE SERVER s FOREIGN DATA WRAPPER kafka; CREATE FOREIGN TABLE t (id int) SERVER s OPTIONS (topic 't');` + create + "AS " + recursion: {
			"line 1", "WITH RECURSIVE is not supported",
		},
	})
}
