package stateserver

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/stream"
)

// In these metrics, names from user code appear only as label values, so such names cannot be invalid or collide with another
// metric.
var (
	functionLabels = []string{"job_name", "subtask", "operator", "function"}
	userLabels     = slices.Concat(functionLabels, []string{"group", "name"})

	functionDesc      = prometheus.NewDesc("holdfast_stateserver_function_busy_ratio", "Share of the last seconds that a subtask on this node spent in one function, from 0 to 1, measured by sampling.", functionLabels, nil)
	userCounterDesc   = prometheus.NewDesc("holdfast_stateserver_user_counter_total", "Counters of user code in subtasks on this node. They start from zero in each attempt.", userLabels, nil)
	userGaugeDesc     = prometheus.NewDesc("holdfast_stateserver_user_gauge", "Gauges of user code in subtasks on this node.", userLabels, nil)
	userHistogramDesc = prometheus.NewDesc("holdfast_stateserver_user_histogram", "Histograms of user code in subtasks on this node. They start empty in each attempt.", userLabels, nil)
)

// collectUserCode emits the times of a subtask's functions, and the metrics that those functions report.
func collectUserCode(ch chan<- prometheus.Metric, job, subtask string, f stream.SubtaskFlow) {
	busy := map[[2]string]uint32{}
	for _, t := range f.Functions {
		busy[[2]string{t.OperatorUid, cmp.Or(t.Function, t.OperatorUid)}] += t.MsPerSecond
	}
	for of, ms := range busy {
		ch <- prometheus.MustNewConstMetric(functionDesc, prometheus.GaugeValue, float64(ms)/1000, job, subtask, of[0], of[1])
	}
	for _, m := range f.Metrics {
		labels := []string{job, subtask, m.OperatorUid, cmp.Or(m.Function, m.OperatorUid), m.Group, m.Name}
		switch v := m.Value.(type) {
		case *holdfastv1.Metric_Counter:
			ch <- prometheus.MustNewConstMetric(userCounterDesc, prometheus.CounterValue, float64(v.Counter), labels...)
		case *holdfastv1.Metric_Gauge:
			ch <- prometheus.MustNewConstMetric(userGaugeDesc, prometheus.GaugeValue, v.Gauge, labels...)
		case *holdfastv1.Metric_Histogram:
			h, count, cumulative := v.Histogram, uint64(0), map[float64]uint64{}
			for i, n := range h.Counts {
				count += n
				if i < len(h.Bounds) {
					cumulative[h.Bounds[i]] = count
				}
			}
			ch <- prometheus.MustNewConstHistogram(userHistogramDesc, count, h.Sum, cumulative, labels...)
		}
	}
}
