package api

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

// TestMetrics compares names, types and labels. The page has them from the registry of a node, which a test of the
// node holds it to; here one more label is a change too, since it multiplies the series of a query.
func TestMetrics(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(check.Root(), "docs", "reference", "metrics.md"))
	if err != nil {
		t.Fatal(err)
	}
	var today []string
	for line := range strings.Lines(string(page)) {
		if cells := strings.Split(line, " | "); strings.HasPrefix(line, "| `holdfast_") && len(cells) >= 4 {
			labels := strings.Split(strings.ReplaceAll(cells[2], "`", ""), ",")
			metric := strings.TrimSpace(strings.Trim(cells[0], "| `") + " " + cells[1] + " " + strings.TrimSpace(strings.Join(labels, ",")))
			today = append(today, metric)
		}
	}
	slices.Sort(today)
	check.Keeps(t, "metrics.txt", today)
}
