//go:build full

package sqlcheck_test

import (
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/require"
)

const (
	sessionCounts = "SELECT k, count(*), window_start FROM session(a, at, '30 min', k) GROUP BY 1, 3"
	// Events with the value 1 are orders, and events with the value 2 are their payments.
	paidOrders = `SELECT o.k, p.v, o.at FROM (SELECT * FROM a WHERE v = 1) o
		LEFT JOIN (SELECT * FROM a WHERE v = 2) p ON p.k = o.k AND p.at <= o.at + interval '30 min'`
)

// startDrainable starts a query whose target appends, at 10:15 in the database's time zone.
func (d *database) startDrainable(seed uint64, query string) *comparison {
	d.run("DELETE FROM a")
	d.changes()
	c := d.compare(seed, timedTopics+"INSERT INTO appended "+query)
	c.queries = []string{sqlcheck.WithoutWindowCalls(query)}
	c.job.IgnoresFuture = true
	c.job.Now = time.Date(2024, time.January, 1, 9, 15, 0, 0, time.UTC)
	return c
}

// drainAfter gives the rows (k, v, at) of a query to the job and the database, and drains the job.
func (c *comparison) drainAfter(rows string) {
	c.run("INSERT INTO a (id, k, v, at) SELECT (SELECT count(*) FROM a) + row_number() OVER (), k, v, at::timestamptz FROM (" + rows + ") t (k, v, at)")
	require.NoError(c.t, c.feed(c.changes()))
	c.feedEvents()
	require.NoError(c.t, c.job.Drain())
}

// Rule Q26. With many keys, the job cannot remember each closed time.
func (d *database) aDrainClosesOnlyWhatItWrites() {
	d.reset(timedSchema, "a")
	for _, query := range []string{
		"SELECT k, count(*), date_trunc('hour', at) FROM a GROUP BY 1, 3",
		"SELECT k, count(*), window_end FROM hop(a, at, interval '1 hour', interval '2 hours') GROUP BY 1, 3",
		"SELECT 1, sum(n)::bigint, day::timestamptz FROM (SELECT k, at::date AS day, count(*) AS n FROM a GROUP BY 1, 2) t GROUP BY day",
		"SELECT DISTINCT ON (date_trunc('hour', at)) k, v, at FROM a ORDER BY date_trunc('hour', at), at, k",
		"SELECT k, count(*) OVER (PARTITION BY date_trunc('hour', at)), at FROM a",
		"SELECT k, count(*) OVER (ORDER BY at RANGE '2 days' PRECEDING), at FROM a",
		sessionCounts, paidOrders, paidOrders + " AND p.at >= o.at",
	} {
		for seed := range uint64(4) {
			c := d.startDrainable(seed, query)
			c.drainAfter(fmt.Sprintf(`VALUES (1, 1, timestamp '2999-01-01'), (2, 1, '2024-02-01')
				UNION ALL SELECT 10 + i, 1, timestamp '2024-01-01 10:10' + i * interval '1 s' FROM generate_series(0, %d) i`, seed%2*250))
			c.job.Now = c.job.Now.AddDate(0, 0, 2)
			c.drainAfter("VALUES (3, 1, '2024-01-02 10:00'), (3, 2, '2024-01-02 10:10'), (4, 1, '2024-01-02 15:00')")
			c.job.Now = c.job.Now.AddDate(0, 2, 0)
			c.drainAfter("VALUES (5, 1, '2024-02-02 10:00'), (5, 2, '2024-02-02 10:10')")
			err := c.checkUnlessLate(&sqlcheck.Timed{})
			c.feedEvents([]byte(`{"id":0,"k":1,"v":2,"at":"2999-01-01"}`))
			if c.job.LateRows() == 0 {
				d.t.Errorf("a row of a written window is not late in %s", query)
			}
			c.report(fmt.Sprint("seed ", seed), err)
		}
	}
}

// Rule Q26: a session, or the wait for a partner, reaches into the future without any wrong timestamp.
func (d *database) aDrainLeavesOtherKeysOpen() {
	d.reset(timedSchema, "a")
	for _, query := range []string{sessionCounts, paidOrders + " AND p.at >= o.at"} {
		c := d.startDrainable(1, query)
		c.drainAfter("VALUES (1, 1, '2024-01-01 10:10')")
		c.drainAfter("VALUES (2, 1, '2024-01-01 10:16'), (2, 2, '2024-01-01 10:17')")
		c.report("after a drain", c.checkUnlessLate(&sqlcheck.Timed{}))
	}
}
