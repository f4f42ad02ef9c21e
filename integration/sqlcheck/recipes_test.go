//go:build full

package sqlcheck_test

import (
	"cmp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

func TestRecipes_OverATopicEqualPostgreSQL(t *testing.T) {
	d := startDatabase(t)
	d.reset(timedSchema, "a")
	const counts = "WITH c AS (SELECT date_trunc('minute', at) m, count(*) n FROM a GROUP BY 1) "
	const gaps = counts + `SELECT 0 k, CASE WHEN g = m THEN n ELSE 0 END v, g at
		FROM (SELECT *, lag(m) OVER (ORDER BY m) previous FROM c) x, generate_series(coalesce(previous + '1 min', m), m, '1 min') g`
	const firstOfWindow = "SELECT DISTINCT ON (k, date_bin('5 min', at, 'epoch')) k, v, at FROM a ORDER BY k, date_bin('5 min', at, 'epoch'), at"
	const firstAfterPause = "SELECT k, v, at FROM (SELECT *, count(*) OVER (PARTITION BY k ORDER BY at RANGE '2 min' PRECEDING) FROM a) x WHERE count = 1"
	const cumulating = `SELECT 0 k, count(*) v, step_end at
		FROM tumble(a, at, '1 hour'), generate_series(window_start + '10 min', window_end, '10 min') step_end
		WHERE at < step_end GROUP BY window_start, step_end`
	const hours = "(SELECT *, date_trunc('hour', at) window_start, date_trunc('hour', at) + '1 hour' window_end FROM a) a"
	all := []*comparison{d.compare(0, timedTopics+asView(cumulating), strings.Replace(cumulating, "tumble(a, at, '1 hour')", hours, 1))}
	for i, query := range []string{
		gaps, firstOfWindow, firstAfterPause,
		counts + "SELECT g, coalesce(n, 0) FROM generate_series((SELECT min(m) FROM c), (SELECT max(m) FROM c), '1 min') g LEFT JOIN c ON m = g",
		counts + "SELECT g, coalesce(n, 0) FROM (SELECT min(m), max(m) FROM c) r, generate_series(min, max, '1 min') g LEFT JOIN c ON m = g",
		"SELECT g, count(id) FROM generate_series(timestamptz '2024-01-01', '2024-01-01 00:20', '1 min') g LEFT JOIN a ON date_trunc('minute', at) = g GROUP BY 1",
	} {
		all = append(all, d.compare(uint64(i), timedTopics+asView(query), query))
	}
	for _, ids := range []string{"1, 4", "5, 8", "9, 12"} {
		d.run("INSERT INTO a SELECT i, i % 2, i, timestamptz '2024-01-01' + i * i * interval '7 s' FROM generate_series(" + ids + ") i")
		changes := d.changes()
		for _, c := range all {
			if c.job != nil {
				c.report(ids, cmp.Or(c.feed(changes), c.checkUnlessLate(&sqlcheck.Timed{})))
			}
		}
	}
	for _, query := range []string{gaps, firstOfWindow, firstAfterPause, cumulating} {
		if explained := plan.Explain(d.planOverTopics("INSERT INTO appended " + query)); strings.Contains(explained, "unbounded") {
			t.Errorf("%s has unbounded state:\n%s", query, explained)
		}
	}
	d.keywordsAreLabels()
}

func (d *database) keywordsAreLabels() {
	var items []string
	for _, row := range d.run("SELECT word FROM pg_get_keywords() WHERE barelabel").Rows {
		word := string(row[0])
		items = append(items, "max(at) "+strings.ToUpper(word))
		for _, query := range []string{"SELECT 1 W", "SELECT at W FROM a", "SELECT * FROM (SELECT 'é' W) x", "SELECT 1 W UNION SELECT 2 W ORDER BY 1"} {
			if _, _, err := plan.Outline(strings.ReplaceAll(query, "W", word)); err != nil {
				d.t.Errorf("the label %s in %s: %v", word, query, err)
			}
		}
	}
	query := "SELECT " + strings.Join(items, ", ") + " FROM a at GROUP BY k, at.at, at"
	d.compare(1, timedTopics+asView(query), query)
	for _, query := range []string{"SELECT 1, and FROM a", "SELECT 1 at FROM a or", "SELECT 1 FROM a WHERE true AND", "SELECT 1 day"} {
		if _, _, err := plan.Outline(query); err == nil {
			d.t.Errorf("%s is accepted, want a syntax error", query)
		}
	}
}

func TestRecipes_MergeTopicsAndRankInTheDatabase(t *testing.T) {
	d := startComputing(t, english)
	d.reset(timedSchema, "a", "b")
	const ranked = `SELECT * FROM (SELECT m, s, rank() OVER (PARTITION BY m ORDER BY count(*) DESC, s)
		FROM (SELECT date_trunc('minute', at) m, substr('aBc', 1 + k, 1) s FROM a) x GROUP BY m, s) y WHERE rank <= 2`
	const first, second = "SELECT k, v::bigint, at FROM a", "SELECT -k, 7, at FROM b"
	all := []*comparison{
		d.compare(1, timedTopics+asView(ranked), ranked),
		d.compare(2, timedTopics+"INSERT INTO appended "+first+"; INSERT INTO appended "+second, first+" UNION ALL "+second),
	}
	for _, ids := range []string{"1, 8", "9, 20"} {
		rows := " SELECT i, i % 3, i, timestamptz '2024-01-01' + i * interval '11 s' FROM generate_series(" + ids + ") i;"
		d.run("INSERT INTO a" + rows + "INSERT INTO b" + rows)
		changes := d.changes()
		for _, c := range all {
			if c.job != nil {
				c.report(ids, cmp.Or(c.feed(changes), c.checkUnlessLate(&sqlcheck.Timed{})))
			}
		}
	}
}
