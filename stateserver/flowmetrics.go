package stateserver

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

var (
	subtaskLabels = []string{"job_name", "operator", "subtask"}

	timeDesc = prometheus.NewDesc("holdfast_stateserver_subtask_time_seconds_total", "Time of subtasks on this node by state: busy, idle (no records to process) or backpressured (what they put out is not taken). The label operator is the first operator of the chain. Its rate is a share of the time: 1 is all of it. Absent where the client library does not measure it.", append(subtaskLabels, "state"), nil)
	flowDesc = prometheus.NewDesc("holdfast_stateserver_subtask_records_total", "Records of subtasks on this node by direction: in are those that they have processed, out those that they have sent to other subtasks.", append(subtaskLabels, "direction"), nil)
	flowB    = prometheus.NewDesc("holdfast_stateserver_subtask_bytes_total", "Bytes of keys and values that subtasks on this node have received from other subtasks (direction in) or sent to them (out).", append(subtaskLabels, "direction"), nil)
	hotDesc  = prometheus.NewDesc("holdfast_stateserver_subtask_hottest_key_ratio", "Share of the records that came by key from other subtasks lately which the most frequent key had, from 0 to 1. 0: below a tenth. `holdfast describe` names the key.", subtaskLabels, nil)
	markDesc = prometheus.NewDesc("holdfast_stateserver_subtask_watermark_timestamp_seconds", "How far event time has come in a subtask on this node, in seconds since 1970. Absent until a record has told it, at the end of time, and where the job has no event time.", subtaskLabels, nil)
	lateDesc = prometheus.NewDesc("holdfast_stateserver_subtask_late_records_total", "Records that came too late for the windows and joins of subtasks on this node.", subtaskLabels, nil)
	fillDesc = prometheus.NewDesc("holdfast_stateserver_subtask_queue_fill_ratio", "How full the queue of a subtask is with records from other subtasks, from 0 to 1. At 1 those that send to it wait.", subtaskLabels, nil)
)

// flowCollector reads the throughput of the subtasks on a node. Its counters restart with each attempt.
type flowCollector struct{ s *Server }

// Describe implements prometheus.Collector.
func (c flowCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{timeDesc, flowDesc, flowB, fillDesc, hotDesc, markDesc, lateDesc, functionDesc, userCounterDesc, userGaugeDesc, userHistogramDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c flowCollector) Collect(ch chan<- prometheus.Metric) {
	type subtask struct{ job, operator, index string }
	all, names := c.s.sessions.Flows(), map[string]string{}
	c.s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, f := range all {
			names[f.JobID] = view.JobName(f.JobID)
		}
	})
	seen := map[subtask]bool{}
	for _, f := range all {
		of := subtask{names[f.JobID], f.Operator, strconv.Itoa(int(f.Index))}
		if seen[of] {
			continue // while a job ends and its successor begins, streams of both jobs may be here
		}
		seen[of] = true
		collectUserCode(ch, of.job, of.index, f)
		counter := func(d *prometheus.Desc, v float64, label string) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, of.job, of.operator, of.index, label)
		}
		counter(flowDesc, float64(f.Records), "in")
		if t := f.Times; t != nil {
			counter(timeDesc, float64(t.BusyMs)/1000, "busy")
			counter(timeDesc, float64(t.IdleMs)/1000, "idle")
			counter(timeDesc, float64(t.BackpressuredMs)/1000, "backpressured")
		}
		if at := f.WatermarkMs; at != nil {
			if *at != watermark.End {
				ch <- prometheus.MustNewConstMetric(markDesc, prometheus.GaugeValue, float64(*at)/1000, of.job, of.operator, of.index)
			}
			ch <- prometheus.MustNewConstMetric(lateDesc, prometheus.CounterValue, float64(f.LateRecords), of.job, of.operator, of.index)
		}
		if f.Outputs {
			counter(flowDesc, float64(f.Edges.RecordsOut), "out")
			counter(flowB, float64(f.Edges.BytesOut), "out")
		}
		if f.Inputs {
			counter(flowB, float64(f.Edges.BytesIn), "in")
			ch <- prometheus.MustNewConstMetric(fillDesc, prometheus.GaugeValue, f.QueueFill, of.job, of.operator, of.index)
			ch <- prometheus.MustNewConstMetric(hotDesc, prometheus.GaugeValue, f.HottestKey, of.job, of.operator, of.index)
		}
	}
}
