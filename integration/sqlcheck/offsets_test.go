//go:build full

package sqlcheck_test

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
)

func TestTimeWindows_MonthsAndOffsets(t *testing.T) {
	d := startWritten(t)
	var all []*comparison
	for i, call := range []string{
		"tumble(e, at, interval '1 month')", "tumble(e, at, interval '3 months')", "tumble(e, at, interval '1 year')",
		"tumble(e, at, interval '7 days', interval '4 days')", "tumble(e, at, interval '1 h', interval '-80 min')",
		"hop(e, at, interval '2 h', interval '5 h', interval '25 min')", "hop(e, at, interval '1 day', interval '3 days', interval '-8 h')",
	} {
		query := "WITH e AS (SELECT timestamp '2023-11-30' + id % 1000 * interval '401 h 7 min' AS at FROM a) " +
			"SELECT window_start, window_end, count(*) FROM " + call + " GROUP BY 1, 2"
		all = append(all, d.compare(uint64(i), asView(query), sqlcheck.WithoutWindowCalls(query)))
	}
	d.follow("months and offsets", all, statements(t, "changes.sql"))
}
