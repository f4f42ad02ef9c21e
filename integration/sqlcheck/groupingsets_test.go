//go:build full

package sqlcheck_test

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

func TestGroupingSets_EqualPostgreSQL(t *testing.T) {
	d := startWritten(t)
	var all []*comparison
	for i, query := range statements(t, "groupingsets.sql") {
		all = append(all, d.compare(uint64(i), asView(query), query))
	}
	d.follow("groupingsets.sql", all, statements(t, "changes.sql"))
}

func TestTimed_GroupingSetsAndCascadesAreFinal(t *testing.T) {
	d := startDatabase(t)
	d.reset(timedSchema, "a", "b")
	g := sqlcheck.NewTimed(2)
	var steps [][]change
	for range timedSteps {
		d.run(g.Inserts())
		steps = append(steps, d.changes())
	}
	d.run("INSERT INTO a (id, at) VALUES (0, '2030-01-01'); INSERT INTO b (id, at) VALUES (0, '2030-01-01')")
	steps = append(steps, d.changes())
	const with = `WITH e AS (SELECT * FROM a WHERE id > 0),
		m $names AS (SELECT window_start, k, window_end, count(*) AS n FROM tumble(e, at, interval '10 min') GROUP BY 1, 2, 3) `
	ours := strings.NewReplacer("$names", "", "$", "window_")
	theirs := strings.NewReplacer("$names", "(old_start, k, old_end)", "$", "old_")
	for i, query := range []string{
		"SELECT k, count(DISTINCT v), window_end FROM hop(e, at, interval '10 min', interval '30 min') GROUP BY window_end, ROLLUP (k)",
		"SELECT k, count(*) + grouping(k, v), window_start FROM tumble(e, at, interval '30 min') GROUP BY 3, CUBE (k, v)",
		"SELECT k, count(*), window_start FROM session(e, at, interval '20 min', k) GROUP BY 1, 3, ROLLUP (v)",
		"SELECT e.k, count(*), date_trunc('hour', at) FROM e JOIN e f USING (at) GROUP BY 3, ROLLUP (1, f.v)",
		"SELECT k, max(n), window_start FROM tumble(m, $start, interval '30 min') GROUP BY 1, 3",
		"SELECT k, max(n), window_end FROM hop(m, $end, interval '20 min', interval '40 min') GROUP BY 1, 3",
		"SELECT k, max(n), window_end FROM session(m, $start, interval '20 min', k) GROUP BY 1, 3",
	} {
		query = "SELECT * FROM (" + query + ") q (k, v, at)"
		script := timedTopics + "INSERT INTO appended " + ours.Replace(with+query)
		c := d.compare(uint64(i), script, sqlcheck.WithoutWindowCalls(theirs.Replace(with+query)))
		if c.job == nil {
			t.Fatalf("%s: want a job", query)
		}
		if explained := plan.Explain(c.plan); keepsState.MatchString(explained) || strings.Contains(explained, "join-2") {
			t.Errorf("want bounded state and at most one join, got:\n%s", explained)
		}
		c.report(query, c.checkAppended(g, steps))
	}
}
