//go:build full

package sql

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
)

// These are the ways to compute a view.
const onNodes, delegated, recomputed = "on the nodes", "delegated", "recomputed"

// recomputingJob is the job of the oracle's recomputed views, and their schema.
const recomputingJob = "recomputed"

var usesContainers = regexp.MustCompile(`(?i)array|\[\]|json_|ROW\(|unnest`)

// draw returns the next generated query that is computed in a certain way. With `containers`, the query has an array, a row or json.
func (o *oracle) draw(g *sqlcheck.Generator, way string, containers bool) string {
	next := g.Query
	if way == recomputed {
		next = g.RecomputedQuery
	}
	for range 2000 {
		query := next()
		isSmall := strings.Count(query, "SELECT") <= 5 // the largest ones need over a hundred states each; sqlcheck has those
		if isSmall && (!containers || usesContainers.MatchString(query)) && o.wayOf(query) == way {
			o.t.Logf("%s: %s", way, query)
			return query
		}
	}
	o.t.Fatalf("no generated query is %s", way)
	return ""
}

// wayOf returns how EXPLAIN says that a query is computed. No query may be refused.
func (o *oracle) wayOf(query string) string {
	switch explained := o.cluster.CommandLine().Must(o.command("explained", "EXPLAIN CREATE MATERIALIZED VIEW v AS "+query)...); {
	case strings.Contains(explained, "view v: recomputed"):
		return recomputed
	case strings.Contains(explained, "in the database:"):
		return delegated
	}
	return onNodes
}

// recompute submits a job whose views have the queries with the given indexes, and the names of those queries.
func (o *oracle) recompute(indexes []int) {
	script := `SET "sql.recompute.interval" = '1 s'; SET "sql.recompute.share" = 0.5;`
	for _, i := range indexes {
		script += fmt.Sprintf("CREATE MATERIALIZED VIEW %s.q%d AS %s;\n", recomputingJob, i, o.queries[i])
	}
	o.submit(recomputingJob, script)
}

// finishRecomputed checks that the recomputed views have the last transaction, and that earlier states were compared too.
func (o *oracle) finishRecomputed() {
	o.t.Helper()
	if stale := o.db.Query(o.t, "SELECT query FROM (TABLE recomputed_answers EXCEPT SELECT query, answer FROM expected JOIN clock USING (tick)) q"); len(stale) > 0 {
		o.t.Errorf("the recomputed views %s have reached the end of the log, but differ from their queries", stale)
	}
	o.await("several states of the recomputed views", "SELECT count(DISTINCT lsn) > 3 FROM observed_recomputed")
	o.t.Log(o.db.Query(o.t, "SELECT format('recomputed: %s answers compared, %s different ones.', count(*), count(DISTINCT answer)) FROM observed_recomputed"))
}
