// Command dashboard generates the Grafana dashboard docs/dashboard.json from the tables in docs/reference/metrics.md. The dashboard contains
// an overview and a panel for each metric. `make docs` runs this command after generating docs/reference/metrics.md from the metrics that a
// node registers.
package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

//go:generate go run .

const metricsPage, dashboardFile = "../../docs/reference/metrics.md", "../../docs/dashboard.json"

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "dashboard:", err)
		os.Exit(1)
	}
}

func run() error {
	page, err := os.ReadFile(metricsPage)
	if err != nil {
		return err
	}
	text, err := dashboard(readMetrics(string(page)))
	if err != nil {
		return err
	}
	return os.WriteFile(dashboardFile, text, 0o644)
}

// `metric` is a table row of docs/reference/metrics.md.
type metric struct {
	// section is the heading above the metric's table.
	section          string
	name, kind, help string
	labels           []string
}

var metricRow = regexp.MustCompile("^\\| `(holdfast_\\w+)` \\| (\\w+) \\| ([^|]*) \\| (.*) \\|$")

func readMetrics(page string) (all []metric) {
	section := ""
	for line := range strings.SplitSeq(page, "\n") {
		if title, ok := strings.CutPrefix(line, "## "); ok {
			section = title
		}
		if m := metricRow.FindStringSubmatch(line); m != nil {
			labels := strings.Fields(strings.NewReplacer("`", "", ",", " ").Replace(m[3]))
			all = append(all, metric{section: section, name: m[1], kind: m[2], labels: labels, help: m[4]})
		}
	}
	return all
}
