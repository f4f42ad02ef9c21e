//go:build full

package sqlcheck_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var amender = plan.Amender{Same: func(a, b *planv1.Operator) bool { return proto.Equal(a, b) }}

func hourly(columns, condition string) string {
	return "SELECT date_trunc('hour', at) AS at, k, " + columns + " FROM a WHERE " + condition + " GROUP BY 1, 2"
}

// Each query reads 20 events, which are seven minutes apart, so only the first hour has closed at the first change.
var amendedQueries = []struct {
	queries      []string
	want, caveat string
}{
	{
		[]string{hourly("sum(v)", "true"), hourly("count(*), sum(v), max(id)", "true")},
		hourly("CASE WHEN max(id) > 8 THEN count(*) END, sum(v), CASE WHEN min(id) > 20 THEN max(id) END", "true"), "",
	},
	{
		[]string{hourly("sum(v)", "true"), hourly("sum(v)", "id % 3 > 0"), hourly("sum(v)", "id % 3 > 0 AND k = 1")},
		hourly("sum(v)", "id <= 20 OR id % 3 > 0 AND (id <= 40 OR k = 1)"), "",
	},
	{
		[]string{hourly("count(DISTINCT v)", "true"), hourly("count(DISTINCT v), coalesce(min(id), 0)", "true"), hourly("count(DISTINCT v), coalesce(min(id), 0), sum(DISTINCT v)", "true")},
		hourly("count(DISTINCT v), CASE WHEN min(id) > 20 THEN min(id) END, CASE WHEN min(id) > 40 THEN sum(DISTINCT v) END", "true"), "",
	},
	{ // The new column would fail on a row that the old query has emitted.
		[]string{hourly("max(id)", "true"), hourly("max(id), 100 / (max(id) - 20) AS part, array_agg(v ORDER BY id)", "true")},
		hourly("max(id), CASE WHEN min(id) > 20 THEN 100 / (max(id) - 20) END, CASE WHEN min(id) > 20 THEN array_agg(v ORDER BY id) END", "true"), "",
	},
	{
		[]string{hourly("sum(id), min(v)", "true"), hourly("min(v)", "true"), hourly("sum(id), min(v)", "true")},
		hourly("CASE WHEN min(id) > 40 THEN sum(id) END, min(v)", "true"), "are dropped",
	},
	{
		[]string{hourly("sum(v), sum(id) AS ids", "true"), hourly("sum(2 * v), sum(id) AS ids", "true")},
		hourly("sum(CASE WHEN id > 20 THEN 2 * v ELSE v END), sum(id)", "true"), "old expressions",
	},
	{[]string{hourly("sum(v)", "v > 2"), hourly("sum(v)", "true")}, hourly("sum(v)", "v > 2 OR id > 20"), "stay out"},
	{[]string{"SELECT sum(v) FROM a", "SELECT sum(v), count(*) FROM a"}, "SELECT sum(v), count(*) FROM a", ""},
	{[]string{"SELECT k, sum(v) FROM a GROUP BY 1", "SELECT k, sum(v), min(id) FROM a GROUP BY 1"}, "SELECT k, sum(v), NULL FROM a GROUP BY 1", "null for good"},
	{[]string{"SELECT sum(v) FROM a", "SELECT sum(v) FROM a WHERE k = 1"}, "SELECT sum(v) FROM a WHERE k = 1 OR id <= 20", "no window"},
	{[]string{"SELECT v FROM a", "SELECT k, v FROM a WHERE v > 1"}, "SELECT CASE WHEN id > 20 THEN k END, v FROM a WHERE v > 1 OR id <= 20", ""},
	{
		[]string{"SELECT v, i FROM a, generate_series(0, k) i", "SELECT id, v, i FROM a, generate_series(0, k) i"},
		"SELECT CASE WHEN id > 20 THEN id END, v, i FROM a, generate_series(0, k) i", "",
	},
	{
		[]string{
			"SELECT window_start, sum(v) FROM hop(a, at, interval '10 min', interval '30 min') GROUP BY 1",
			"SELECT window_start, sum(v), max(id) FROM hop(a, at, interval '10 min', interval '30 min') GROUP BY 1",
		},
		"SELECT window_start, sum(v), CASE WHEN min(id) > 20 THEN max(id) END FROM hop(a, at, interval '10 min', interval '30 min') GROUP BY 1", "",
	},
	{
		[]string{
			"SELECT k, window_start, sum(v) FROM session(a, at, interval '20 min', k) GROUP BY 1, 2",
			"WITH e AS (SELECT * FROM a WHERE id % 5 > 0) SELECT k, window_start, sum(v) FROM session(e, at, interval '20 min', k) GROUP BY 1, 2",
		},
		"WITH e AS (SELECT * FROM a WHERE id % 5 > 0 OR id <= 20) SELECT k, window_start, sum(v) FROM session(e, at, interval '20 min', k) GROUP BY 1, 2", "",
	},
}

// Rules Q110 to Q112. With an odd seed, a hold keeps rows pending through all amendments.
func TestAmend_KeepsHistoryOrSaysWhyNot(t *testing.T) {
	d := startDatabase(t)
	for _, test := range amendedQueries {
		d.reset(timedSchema, "a")
		var steps [][]change
		for step := range 2 * len(test.queries) {
			d.run(fmt.Sprintf("INSERT INTO a SELECT i, i %% 2, i %% 5, timestamptz '2024-01-01' + i * interval '7 min' FROM generate_series(%d, %d) i", 10*step+1, 10*step+10))
			steps = append(steps, d.changes())
		}
		want := d.run(sqlcheck.WithoutWindowCalls(test.want)).Rows
		for seed := range uint64(6) {
			c := d.compare(seed, timedTopics+asView(test.queries[0]))
			caveats := c.amendBetween(steps, test.queries, seed%2 == 1)
			if err := compareRows(c.results()[0], c.job.Rows(len(c.plan.Operators)-1, 0), want); err != nil {
				t.Errorf("seed %d, %q: %v\n%s", seed, test.queries, err, plan.Explain(c.plan))
			}
			if !strings.Contains(caveats, test.caveat) || test.caveat == "" && caveats != "" {
				t.Errorf("%q has the caveats %q, want %q", test.queries, caveats, test.caveat)
			}
		}
	}
	d.amendmentsThatDoNotFit()
}

func (d *database) planOverTopics(script string) *planv1.Plan {
	planned, err := d.compile(timedTopics + script)
	require.NoError(d.t, err)
	return planned.Plan
}

// amendBetween amends the job before each step. Every other amendment has the same query as the one before.
func (c *comparison) amendBetween(steps [][]change, queries []string, holds bool) (caveats string) {
	for i, changes := range steps {
		amended, err := amender.Amend(c.plan, c.planOverTopics(asView(queries[i/2])))
		if isNew := i > 0 && i%2 == 0; err != nil || isNew != (len(amended.Effects) > 0) {
			c.t.Fatalf("step %d of %q has the effects %q and the error %v", i, queries, amended.Effects, err)
		}
		caveats += amended.Caveat
		c.plan = amended.Plan
		require.NoError(c.t, c.job.Amend(c.plan))
		c.job.Loading = ""
		if holds && i > 0 && i < len(steps)-1 {
			c.job.Loading = "the topic has a backlog"
		}
		require.NoError(c.t, c.feed(changes))
		c.feedEvents()
	}
	return caveats
}

func (d *database) amendmentsThatDoNotFit() {
	sums := hourly("sum(v)", "true")
	for _, test := range []struct{ was, now, want string }{
		{sums, strings.Replace(sums, "hour", "day", 1), "other groups"},
		{sums, strings.Replace(sums, "FROM a", "FROM b", 1), "in the same way"},
		{sums, sums + " HAVING sum(v) > 3", "already emitted"},
		{sums, hourly("avg(v) AS sum", "true"), "another definition"},
		{sums, hourly("sum(k)", "true"), "another type"},
		{hourly("count(DISTINCT v)", "true"), hourly("count(DISTINCT v), array_agg(v)", "true"), "distinct values"},
		{"SELECT sum(v) FROM a GROUP BY k", "SELECT sum(v), count(*) FROM a GROUP BY k", "not updated by key"},
		{"SELECT DISTINCT ON (k) k, at FROM a ORDER BY k, at", "SELECT DISTINCT ON (k) k, at, v FROM a ORDER BY k, at", "top-1"},
		{"SELECT min(sum) FROM (" + sums + ") x", "SELECT min(sum), max(sum) FROM (" + sums + ") x", "earlier rows"},
	} {
		if _, err := amender.Amend(d.planOverTopics(asView(test.was)), d.planOverTopics(asView(test.now))); err == nil || !strings.Contains(err.Error(), test.want) {
			d.t.Errorf("the change to %s gives %v, want a refusal with %q", test.now, err, test.want)
		}
	}
	both := d.planOverTopics(asView(sums) + "; CREATE MATERIALIZED VIEW other AS " + sums)
	careful := plan.Amender{Same: amender.Same, Settled: both.Operators[len(both.Operators)-1].GetGate().Results[1:]}
	if _, err := careful.Amend(both, d.planOverTopics(asView(hourly("sum(v)", "v > 1")))); err == nil || !strings.Contains(err.Error(), "shares") {
		d.t.Errorf("a filter before the aggregate of another view gives %v, want a refusal", err)
	}
}

// An amendment rewrites the edges of all kinds of operators, even if the query stays the same.
func TestAmend_TheSameQueryChangesNothing(t *testing.T) {
	eachTimed(t, func(d *database, g *sqlcheck.Timed, seed uint64) {
		d.run(g.Inserts() + ";" + g.Inserts())
		changes := d.changes()
		for i := range uint64(timedPerSeed) {
			query := g.Query(false)
			c := d.compare(seed+i, timedTopics+asView(query), sqlcheck.WithoutWindowCalls(query))
			amended, err := amender.Amend(c.plan, c.plan)
			if _, unnamed := plan.Emitted(c.plan); err != nil || unnamed != nil || len(amended.Effects) > 0 {
				t.Fatalf("%s has the effects %q, and the errors %v and %v", query, amended.Effects, err, unnamed)
			}
			c.plan = amended.Plan
			require.NoError(t, c.job.Amend(c.plan))
			require.NoError(t, c.feed(changes))
			c.report(fmt.Sprint("-sql.seed=", seed), c.checkUnlessLate(g))
		}
	})
}
