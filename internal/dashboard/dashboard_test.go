package main

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func pageAndFile(t *testing.T) (string, []byte) {
	t.Helper()
	page, err := os.ReadFile(metricsPage)
	require.NoError(t, err)
	file, err := os.ReadFile(dashboardFile)
	require.NoError(t, err)
	return string(page), file
}

func TestDashboard_IsCurrent(t *testing.T) {
	page, file := pageAndFile(t)
	metrics := readMetrics(page)
	if rows := strings.Count(page, "\n| `holdfast_"); len(metrics) != rows {
		t.Errorf("%d of the page's %d metrics were read", len(metrics), rows)
	}
	want, err := dashboard(metrics)
	require.NoError(t, err)
	if !bytes.Equal(file, want) {
		t.Error("docs/dashboard.json is not made of docs/reference/metrics.md as it is; run `make docs`")
	}
}

// queriesOf returns the expressions of all panels and variables of a dashboard.
func queriesOf(t *testing.T, file []byte) (all []string) {
	t.Helper()
	type panel struct {
		Targets    []struct{ Expr string }
		Panels     []panel
		Templating struct {
			List []struct{ Type, Query string }
		}
	}
	var top panel
	require.NoError(t, json.Unmarshal(file, &top))
	for rest := []panel{top}; len(rest) > 0; rest = append(rest[1:], rest[0].Panels...) {
		for _, target := range rest[0].Targets {
			all = append(all, target.Expr)
		}
	}
	for _, v := range top.Templating.List {
		if v.Type == "query" {
			all = append(all, v.Query)
		}
	}
	return all
}

var (
	metricName = regexp.MustCompile(`\b(?:holdfast|process|go)_\w+`)
	labelsUsed = regexp.MustCompile(`by \(([^)]*)\)|(\w+)=~?"|, (\w+)\)$`)
)

// The page is what a node registers: TestMetrics_PageIsTheRegistry of stateserver/daemon shows that.
func TestDashboard_HasEveryMetricAndNoOther(t *testing.T) {
	page, file := pageAndFile(t)
	labels := map[string][]string{"process_cpu_seconds_total": nil, "process_resident_memory_bytes": nil} // of Prometheus' library
	for _, m := range readMetrics(page) {
		if m.kind == "histogram" {
			m.name, m.labels = m.name+"_bucket", append(m.labels, "le")
		}
		labels[m.name] = m.labels
	}
	shown := map[string]bool{}
	for _, q := range queriesOf(t, file) {
		names := metricName.FindAllString(q, -1)
		if len(names) != 1 {
			t.Fatalf("%s: about %d metrics, and this test reads queries about one", q, len(names))
		}
		has, exists := labels[names[0]]
		if !exists {
			t.Errorf("%s: no node has %s", q, names[0])
		}
		shown[names[0]] = true
		for _, used := range labelsUsed.FindAllStringSubmatch(q, -1) {
			for label := range strings.FieldsSeq(strings.ReplaceAll(strings.Join(used[1:], " "), ",", " ")) {
				if label != "job" && label != "instance" && !slices.Contains(has, label) {
					t.Errorf("%s: %s has no label %s", q, names[0], label)
				}
			}
		}
	}
	for name := range labels {
		if !shown[name] {
			t.Errorf("no panel shows %s", name)
		}
	}
}

func TestView_CountsReplicatedStateOnce(t *testing.T) {
	for want, m := range map[string]metric{
		`max by (job_name) (rate(holdfast_coordinator_a_total{job="$job",job_name=~"$job_name"}[$__rate_interval]))`: {name: "holdfast_coordinator_a_total", kind: "counter", labels: []string{"job_name"}},
		`sum by (job_name) (holdfast_stateserver_a{job="$job",job_name=~"$job_name"})`:                               {name: "holdfast_stateserver_a", kind: "gauge", labels: []string{"job_name"}},
		`sum by (instance) (holdfast_raft_a{job="$job",instance=~"$instance"})`:                                      {name: "holdfast_raft_a", kind: "gauge"},
	} {
		if got := m.view().queries[0].expression; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
