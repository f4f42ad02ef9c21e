//go:build full

package sqlcheck_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
)

func TestTimed_WrittenCases(t *testing.T) {
	d := startDatabase(t)
	d.aClosedWindowStaysClosed()
	d.anOldRowCountsWhileItsWindowIsOpen()
	d.aDrainClosesOnlyWhatItWrites()
	d.aDrainLeavesOtherKeysOpen()
	d.aPassingErrorSuspendsNothing()
	d.aLookupHoldsTime()
	d.differencesAndGeneratedColumnsAreTimes()
	d.monthsMoveTheClockBack()
	d.theClockPassesZero()
}

// event returns an event of the table a, at a time of one day.
func event(k int, clock string) []byte {
	return fmt.Appendf(nil, `{"id":1,"k":%d,"v":1,"at":"2024-01-01 %s"}`, k, clock)
}

// expect compares the result with some VALUES, and the number of late rows.
func (c *comparison) expect(values string, late uint64) {
	c.t.Helper()
	if got := c.job.LateRows(); got != late {
		c.t.Errorf("%d rows are late, want %d in %s", got, late, c.script)
	}
	want := c.run("SELECT k, v, ('2024-01-01 ' || at)::timestamptz FROM (VALUES " + values + ") t (k, v, at)").Rows
	if err := compareRows(c.results()[0], c.job.Rows(len(c.plan.Operators)-1, 0), want); err != nil {
		c.t.Errorf("%v\nin %s", err, c.script)
	}
}

// Rule Q23. The seeds restart and rescale the job at different steps.
func (d *database) aClosedWindowStaysClosed() {
	d.reset(timedSchema)
	for query, want := range map[string]string{
		"SELECT k, count(*), date_trunc('hour', at) FROM a GROUP BY 1, 3":                                 "(1, 2, '10:00')",
		"SELECT k, count(*), window_start FROM session(a, at, '30 min', k) GROUP BY 1, 3":                 "(1, 2, '10:10')",
		"SELECT DISTINCT ON (date_trunc('hour', at)) k, v, at FROM a ORDER BY date_trunc('hour', at), at": "(1, 1, '10:10')",
		"SELECT k, sum(v) OVER (PARTITION BY k ORDER BY at), at FROM a":                                   "(1, 1, '10:10'), (1, 2, '10:20')",
		"SELECT k, sum(v) OVER (PARTITION BY date_trunc('hour', at)), at FROM a":                          "(1, 2, '10:10'), (1, 2, '10:20')",
		"SELECT DISTINCT ON (k) k, v, at FROM a ORDER BY k, at":                                           "(1, 1, '10:10')",
	} {
		for seed := range uint64(10) {
			c := d.compare(seed, timedTopics+"INSERT INTO appended "+query)
			c.feedEvents(event(1, "10:20"), event(1, "10:10"))
			c.feedEvents(event(2, "11:30"))
			c.expect(want, 0)
			c.feedEvents()
			c.feedEvents(event(1, "10:05"))
			c.expect(want, 1)
		}
	}
}

func (d *database) anOldRowCountsWhileItsWindowIsOpen() {
	d.reset(timedSchema)
	c := d.compare(1, timedTopics+asView("SELECT k, count(*), date_trunc('day', at) FROM a GROUP BY 1, 3"))
	c.feedEvents(event(1, "23:00"))
	c.feedEvents(event(1, "01:00"))
	c.expect("(1, 2, '00:00')", 0)
}

// Rule Q22: rows that wait for a table are not late at the windows after it.
func (d *database) aLookupHoldsTime() {
	d.reset(timedSchema+"; CREATE TABLE users (id int PRIMARY KEY); INSERT INTO users VALUES (1)", "users")
	users := d.changes()
	for seed := range uint64(10) {
		c := d.compare(seed, timedTopics+`INSERT INTO appended SELECT 1, sum(n), date_trunc('hour', at) FROM (
			SELECT at, count(*) AS n FROM a JOIN lookup(users) u ON u.id = k GROUP BY 1) m GROUP BY 3`)
		c.feedTable(users)
		c.feedEvents(event(1, "10:10"))
		require.NoError(d.t, c.job.Feed(1, nil, (&tuple.Record{Op: tuple.Held}).Append(nil)))
		c.feedEvents(event(1, "10:10"), event(1, "10:50"), event(1, "15:00"))
		c.feedTable(nil)
		c.feedEvents()
		c.expect("(1, 3, '10:00')", 0)
	}
}

func (d *database) differencesAndGeneratedColumnsAreTimes() {
	d.reset(timedSchema)
	const topic = kafkaServer + `CREATE FOREIGN TABLE e (ms bigint, at timestamptz GENERATED ALWAYS AS (to_timestamp(ms / 1000.0)) STORED)
		SERVER bus OPTIONS (topic 'e', "event-time" 'at');`
	ten := time.Date(2024, time.January, 1, 9, 0, 0, 0, time.UTC)
	for statement, want := range map[string]string{
		asView("SELECT 1 AS k, 1 AS v, at FROM e WHERE now() - at < '2 hours'"): "(1, 1, '10:10'), (1, 1, '12:00')",
		asView(`SELECT 1 AS k, count(y.due), max(x.at) FROM e x LEFT JOIN (SELECT ms, at + interval '1 day' AS due FROM e) y
			ON x.ms = y.ms AND y.due > now() + interval '23 hours'`): "(1, 1, '12:00')",
		`INSERT INTO appended SELECT 1, count(y.at), x.at FROM e x LEFT JOIN e y ON y.at - x.at BETWEEN '1 min' AND '10 min'
			GROUP BY 3`: "(1, 1, '10:00'), (1, 0, '10:10')",
	} {
		c := d.compare(1, topic+statement)
		for _, minutes := range []time.Duration{0, 10, 120} {
			c.job.Now = ten.Add(minutes * time.Minute)
			c.feedEvents(fmt.Appendf(nil, `{"ms":%d}`, c.job.Now.UnixMilli()))
		}
		c.expect(want, 0)
	}
}

// Rule Q6: the event of 10:20:02 fails only until an earlier event displaces it.
func (d *database) aPassingErrorSuspendsNothing() {
	d.reset(timedSchema)
	c := d.compare(1, timedTopics+`CREATE FOREIGN TABLE hours (n bigint) SERVER bus OPTIONS (topic 'hours');
		INSERT INTO hours SELECT sum(10 / k) FROM (SELECT * FROM a ORDER BY at LIMIT 2) f GROUP BY date_trunc('hour', at)`)
	c.feedEvents(event(1, "10:20:00"), event(0, "10:20:02"))
	c.feedEvents(event(2, "10:20:01"))
	c.feedEvents(event(1, "12:00"))
	if got := c.job.Records(len(c.plan.Operators) - 1); len(got) != 1 || string(got[0].Value) != `{"n":15}` {
		d.t.Errorf("the topic has %s, want one sum of 15", got)
	}
}

// Rule Q25: a month before March 30 and a month before March 31 are the same day, so its rows leave twice.
func (d *database) monthsMoveTheClockBack() {
	d.reset(timedSchema)
	c := d.compare(1, timedTopics+asView("SELECT 1 AS k, count(*), timestamptz '2024-01-01' FROM a WHERE at > now() - interval '1 month'"))
	c.job.Now = time.Date(2024, time.March, 30, 5, 0, 0, 0, time.UTC)
	c.feedEvents([]byte(`{"at":"2024-02-29 12:00"}`))
	for _, count := range []int{1, 0, 1, 0, 0} {
		c.expect(fmt.Sprintf("(1, %d, '00:00')", count), 0)
		c.job.Now = c.job.Now.Add(12 * time.Hour)
		c.feedEvents()
	}
}

// Rules Q25 and Q51: the start of the year 2000 is stored as 0. The seeds restart the job at different steps.
func (d *database) theClockPassesZero() {
	d.reset(timedSchema)
	for query, values := range map[string][]int{
		"SELECT 1 AS k, count(*), timestamptz '2024-01-01' FROM a WHERE at > now()":                 {1, 1, 0},
		"SELECT 1 AS k, count(*) * extract(day FROM current_date), timestamptz '2024-01-01' FROM a": {31, 1, 2},
	} {
		for seed := range uint64(10) {
			c := d.compare(seed, timedTopics+asView(query))
			c.job.Now = time.Date(1999, time.December, 31, 0, 0, 0, 0, time.UTC)
			c.feedEvents([]byte(`{"at":"2000-01-01 12:00"}`))
			for _, v := range values {
				c.expect(fmt.Sprintf("(1, %d, '00:00')", v), 0)
				c.job.Now = c.job.Now.Add(24 * time.Hour)
				c.feedEvents()
			}
		}
	}
}
