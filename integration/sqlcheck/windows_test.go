//go:build full

package sqlcheck_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

func TestWindows_Written(t *testing.T) {
	d := startWritten(t)
	var all []*comparison
	for i, query := range statements(t, "windows.sql") {
		all = append(all, d.compare(uint64(i), asView(query), query))
	}
	d.follow("windows.sql", all, statements(t, "changes.sql"))
}

// Rule Q18.
func TestWindows_TheStateOfAStreamStaysLevel(t *testing.T) {
	d := startDatabase(t)
	d.reset(timedSchema)
	for _, call := range []string{
		"sum(v) OVER (ORDER BY at)", "lag(v) OVER (ORDER BY at)", "max(v) OVER (ORDER BY at ROWS 9 PRECEDING)",
		"avg(v) OVER (PARTITION BY k ORDER BY at RANGE '10 min' PRECEDING)", "rank() OVER (PARTITION BY k, date_trunc('hour', at) ORDER BY at)",
	} {
		for _, target := range []string{"", "INSERT INTO appended "} {
			c := d.compare(1, timedTopics+target+"SELECT k, "+call+", at FROM a")
			var sizes []int
			for hour := range 20 {
				var events [][]byte
				for minute := range 60 {
					events = append(events, event(hour, fmt.Sprintf("%02d:%02d", hour, minute)))
				}
				c.feedEvents(events...)
				sizes = append(sizes, len(c.job.Snapshot()))
			}
			if explained := plan.Explain(c.plan); slices.Max(sizes) > 2*sizes[0] || strings.Contains(explained, "unbounded") {
				t.Errorf("the state has %d bytes after each hour, want it level and explained as bounded:\n%s", sizes, explained)
			}
		}
	}
}

func TestWindows_ALargePartitionIsRefused(t *testing.T) {
	d := startDatabase(t)
	d.reset(timedSchema)
	c := d.compare(1, timedTopics+"SELECT length(lag(repeat('x', k)) OVER ()) FROM a")
	var err error
	for range 300 {
		if err == nil {
			err = c.job.Feed(0, nil, event(1<<20, "10:00"))
		}
	}
	if err == nil {
		_, err = c.job.Checkpoint()
	}
	if err == nil || !strings.Contains(err.Error(), "exceed 256 MiB") {
		t.Errorf("got %v, want that the partition is too large", err)
	}
}
