package relational_test

import (
	"fmt"
	"testing"
)

func TestZones_WindowsOfWholeHoursFollowTheLocalClock(t *testing.T) {
	for _, c := range []struct {
		zone, windows string
		want          []string
	}{
		{"America/New_York", "tumble(e, at, '1 day')", []string{"25 00:00-04 26 00:00-04 3", "26 00:00-04 27 00:00-04 1"}},
		{"Europe/Berlin", "tumble(e, at, '1 day')", []string{"26 00:00+02 27 00:00+01 4"}},
		{"Europe/Berlin", "hop(e, at, '1 day', '2 days')", []string{"25 00:00+02 27 00:00+01 4", "26 00:00+02 28 00:00+01 4"}},
		{"Europe/Berlin", "tumble(e, at, '1 hour')", []string{
			"26 01:00+02 26 02:00+02 1", "26 02:00+01 26 03:00+01 1", "26 02:00+02 26 02:00+01 1", "26 23:00+01 27 00:00+01 1",
		}},
		{"Asia/Kolkata", "tumble(e, at, '1 hour')", []string{
			"26 05:00+05 26 06:00+05 2", "26 06:00+05 26 07:00+05 1", "27 04:00+05 27 05:00+05 1",
		}},
	} {
		script := fmt.Sprintf(`SET TIME ZONE '%s';
			CREATE FOREIGN TABLE e (at timestamptz) SERVER bus OPTIONS (topic 'e', "event-time" 'at');
			CREATE FOREIGN TABLE windows (w text) SERVER bus OPTIONS (topic 'windows');
			INSERT INTO windows SELECT to_char(window_start, 'DD HH24:MITZH ') || to_char(window_end, 'DD HH24:MITZH ') || count(*)
			FROM %s GROUP BY window_start, window_end`, c.zone, c.windows)
		for i, row := range c.want {
			c.want[i] = `={"w":"` + row + `"}`
		}
		run(t, script, func(j *testJob) {
			for _, at := range []string{"25 23:40", "26 00:10", "26 01:10", "26 22:50", "31 00:00"} {
				j.put("e", `{"at":"2025-10-%sZ"}`, at)
				j.checkpoint("")
			}
			j.expectRecords("", c.want...)
		})
	}
}

// Rule Q94. In Havana the clocks go back across the start of a month.
func TestZones_EachRowLiesInsideItsWindows(t *testing.T) {
	for _, c := range [][2]string{{"Europe/Berlin", "2026-10-24"}, {"Europe/Berlin", "2026-03-28"}, {"America/Havana", "2026-10-31"}} {
		for _, windows := range []string{
			"tumble(e, at, '2 h')", "tumble(e, at, '2 h', '30 min')", "tumble(e, at, '1 day')", "tumble(e, at, '1 month')", "hop(e, at, '2 h', '5 h', '30 min')",
		} {
			run(t, fmt.Sprintf(`SET TIME ZONE '%s';
				WITH e AS (SELECT timestamptz '%s 22:00' + i * interval '20 min' AS at FROM generate_series(0, 24) i)
				SELECT bool_and(inside AND n = (SELECT count(*) FROM e WHERE at >= window_start AND at < window_end))
				FROM (SELECT window_start, window_end, count(*) AS n, bool_and(at >= window_start AND at < window_end) AS inside
					FROM %s GROUP BY 1, 2) w`, c[0], c[1], windows), func(j *testJob) { j.expect("t") })
		}
	}
}
