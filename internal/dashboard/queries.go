package main

import (
	"fmt"
	"slices"
	"strings"
)

// `view` describes the content of a panel. Queries use the dashboard's variables: `job` is the Prometheus job of a cluster,
// `instance` is a node, and `job_name` is a Holdfast job.
type view struct {
	title, description string
	// `kind` is a Grafana panel type, and `unit` is a Grafana unit.
	kind, unit string
	queries    []query
}

type query struct{ expression, legend string }

// The label selectors of queries. The overview covers all nodes.
const (
	ofCluster = `{job="$job"}`
	ofJobs    = `{job="$job",job_name=~"$job_name"}`
	ofNodes   = `{job="$job",instance=~"$instance"}`
	window    = "[$__rate_interval]"
)

// overview shows first whether the cluster is healthy, and then how the jobs and the nodes are doing.
var overview = []view{
	stat("Leaders", "1 while the cluster works. At 0 jobs take no checkpoints.", "sum(holdfast_raft_is_leader"+ofCluster+")"),
	stat("Nodes that are ready", "Nodes and agents that know their leader and keep up with it.", "sum(holdfast_stateserver_ready"+ofCluster+")"),
	stat("Jobs that run", "Jobs that are RUNNING.", "sum(max by (job_name) (holdfast_coordinator_job_running"+ofJobs+")) or vector(0)"),
	stat("Jobs that do not run", "Jobs that wait for programs, restart or are suspended.", "sum(1 - max by (job_name) (holdfast_coordinator_job_running"+ofJobs+")) or vector(0)"),
	stat("Sinks that need a decision", "`holdfast describe JOB` says which.", "sum(max by (job_name) (holdfast_coordinator_sinks_with_problem"+ofJobs+")) or vector(0)"),
	stat("Leader changes in an hour", "Frequent changes point to slow disks or a bad network.", "round(max(increase(holdfast_raft_leader_changes_total"+ofCluster+"[1h])))"),

	graph("Records a second", "Of each job and chain of operators.", "short",
		"sum by (job_name, operator) (rate(holdfast_stateserver_source_records_total"+ofJobs+window+"))", "job_name", "operator"),
	graph("Lag", "Records that each source has yet to process.", "short",
		"sum by (job_name, operator) (holdfast_stateserver_source_lag_records"+ofJobs+")", "job_name", "operator"),
	graph("Age of the newest checkpoint", "What a job would process again after a failure.", "s",
		"time() - max by (job_name) (holdfast_coordinator_newest_checkpoint_timestamp_seconds"+ofJobs+")", "job_name"),
	graph("Busy", "Share of its time that the busiest subtask of each operator works.", "percentunit",
		`max by (job_name, operator) (rate(holdfast_stateserver_subtask_time_seconds_total{job="$job",job_name=~"$job_name",state="busy"}`+window+"))", "job_name", "operator"),
	graph("Back-pressured", "Share of its time that a subtask waits for those after it, at most.", "percentunit",
		`max by (job_name, operator) (rate(holdfast_stateserver_subtask_time_seconds_total{job="$job",job_name=~"$job_name",state="backpressured"}`+window+"))", "job_name", "operator"),
	graph("Output to publish", "Completed exactly-once output that is not in Kafka yet.", "bytes",
		"max by (job_name) (holdfast_coordinator_sink_unit_bytes"+ofJobs+")", "job_name"),
	graph("Cores", "CPU time of each node.", "short", "sum by (instance) (rate(process_cpu_seconds_total"+ofNodes+window+"))", "instance"),
	graph("Memory", "Resident memory of each node.", "bytes", "sum by (instance) (process_resident_memory_bytes"+ofNodes+")", "instance"),
	graph("Writes to the log", "One in a hundred writes to the disk of a node takes longer.", "s",
		"histogram_quantile(0.99, sum by (instance, le) (rate(holdfast_raft_log_write_seconds_bucket"+ofNodes+window+")))", "instance"),
}

func stat(title, description, expression string) view {
	return view{title, description, "stat", "none", []query{{expression: expression}}}
}

func graph(title, description, unit, expression string, labels ...string) view {
	return view{title, description, "timeseries", unit, []query{{expression, legend(labels)}}}
}

func legend(labels []string) string {
	if len(labels) == 0 {
		return "all"
	}
	return "{{" + strings.Join(labels, "}} {{") + "}}"
}

// `view` returns the metric's panel, which depends on the metric's type and name.
func (m metric) view() view {
	_, title, _ := strings.Cut(strings.TrimPrefix(m.name, "holdfast_"), "_")
	v := view{description: m.help + "\n\n`" + m.name + "`", kind: "timeseries", unit: m.unit()}
	selector, by, combine := m.series()
	over := func(series string) string {
		return fmt.Sprintf("%s by (%s) (%s)", combine, strings.Join(by, ", "), series)
	}
	switch {
	case m.kind == "histogram":
		by = append([]string{"instance"}, m.labels...)
		for _, q := range []struct{ quantile, name string }{{"0.5", "median"}, {"0.99", "99 %"}} {
			expression := fmt.Sprintf("histogram_quantile(%s, sum by (%s, le) (rate(%s_bucket%s%s)))", q.quantile, strings.Join(by, ", "), m.name, selector, window)
			v.queries = append(v.queries, query{expression, legend(by) + " " + q.name})
		}
	case m.kind == "counter":
		title = strings.TrimSuffix(title, "_total") + " a second"
		v.queries = []query{{over("rate(" + m.name + selector + window + ")"), legend(by)}}
	case strings.HasSuffix(m.name, "_timestamp_seconds"):
		title = "age of " + strings.TrimSuffix(title, "_timestamp_seconds")
		v.queries = []query{{"time() - " + over(m.name+selector), legend(by)}}
	default:
		v.queries = []query{{over(m.name + selector), legend(by)}}
	}
	v.title = strings.ToUpper(title[:1]) + strings.ReplaceAll(title[1:], "_", " ")
	return v
}

// `series` returns the selector for a metric's series, the labels to group the series by, and the function that combines the series
// of several nodes.
func (m metric) series() (selector string, by []string, combine string) {
	// Every node reports the same values for the replicated state, so a sum would count each value once per node.
	replicated := strings.HasPrefix(m.name, "holdfast_coordinator_") || strings.HasPrefix(m.name, "holdfast_keyed_") ||
		m.name == "holdfast_stateserver_job_dropped_records_total" || m.name == "holdfast_stateserver_operator_records_total"
	ofAJob := slices.Contains(m.labels, "job_name")
	combine = "sum"
	if replicated || strings.HasSuffix(m.name, "_ratio") || strings.HasSuffix(m.name, "_timestamp_seconds") {
		combine = "max"
	}
	switch {
	case ofAJob: // a job's subtasks move from node to node
		return ofJobs, m.labels, combine
	case replicated:
		return ofNodes, m.labels, combine
	}
	return ofNodes, append([]string{"instance"}, m.labels...), combine
}

// `unit` returns the unit of a metric's panel. For a counter, that is the unit of the counter's rate.
func (m metric) unit() string {
	for _, u := range []struct{ suffix, unit string }{
		{"_bytes_total", "Bps"}, {"_seconds_total", "percentunit"}, {"_ratio", "percentunit"}, {"_seconds", "s"}, {"_bytes", "bytes"},
		{"_bytes_to_publish", "bytes"}, {"_index", "none"},
	} {
		if strings.HasSuffix(m.name, u.suffix) {
			return u.unit
		}
	}
	return "short"
}
