package sqljob

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

func TestNeedsLaterNodes(t *testing.T) {
	for selected, want := range map[string]bool{
		"sum(n), string_agg(s, ',' ORDER BY n)": false, "n = ANY (ARRAY[1, 2]), upper(s)": false, "rank() OVER (ORDER BY n)": false,
		"ARRAY[n]": true, "generate_series(1, n)": true, "exp(n::float8)": true,
	} {
		script, err := plan.Compile(t.Context(), plan.Request{Text: "SELECT " + selected + " FROM (VALUES (1, 'a'), (2, 'b')) v (n, s)"})
		require.NoError(t, err)
		if got := needsLaterNodes(script.Plan); got != want {
			t.Errorf("%s needs later nodes than those of 0.4.0: %v, want %v", selected, got, want)
		}
	}
}

func TestPlansOfEvents_NeedTheirVersion(t *testing.T) {
	for statement, want := range map[string]bool{
		"INSERT INTO t SELECT k, k FROM e": false, "SELECT k, count(*) FROM e GROUP BY k": false,
		"INSERT INTO t SELECT k, k FROM e ON CONFLICT DO NOTHING": true, "SELECT DISTINCT ON (k) * FROM e ORDER BY k, now()": true, "SELECT k, now() FROM e": true,
		"ALTER FOREIGN TABLE e OPTIONS (tombstones 'ignore'); TABLE e": true,
		"SELECT last_value(k) FROM e":                                  true, "SELECT max_by(k, at) FROM e": true, `SET "sql.state-ttl" = '1 h'; SELECT DISTINCT k FROM e`: true,
	} {
		script, err := plan.Compile(t.Context(), eventRequest(statement))
		require.NoError(t, err)
		if got := hasField(script.Plan, isForEvents); got != want {
			t.Errorf("%s needs later nodes than those of 0.5.0: %v, want %v", statement, got, want)
		}
	}
}
