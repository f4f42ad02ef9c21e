package upstream

import "github.com/prometheus/client_golang/prometheus"

var (
	retainedDesc = prometheus.NewDesc("holdfast_stateserver_source_slot_retained_bytes",
		"WAL that a database retains for the replication slot of a source, also while the job does not run. Only the leader has it.", []string{"job_name", "operator"}, nil)
	safeDesc = prometheus.NewDesc("holdfast_stateserver_source_slot_safe_bytes",
		"WAL that a database can still write before it gives up the replication slot of a source. Absent without a limit. Only the leader has it.", []string{"job_name", "operator"}, nil)
)

// Describe implements prometheus.Collector.
func (*Watcher) Describe(ch chan<- *prometheus.Desc) {
	ch <- retainedDesc
	ch <- safeDesc
}

// Collect implements prometheus.Collector.
func (w *Watcher) Collect(ch chan<- prometheus.Metric) {
	var all []prometheus.Metric
	w.mu.Lock()
	for job, slots := range w.slots {
		for uid, s := range slots {
			if s == nil || s.Problem != "" {
				continue
			}
			all = append(all, prometheus.MustNewConstMetric(retainedDesc, prometheus.GaugeValue, float64(s.RetainedBytes), job, uid))
			if s.SafeBytes != nil {
				all = append(all, prometheus.MustNewConstMetric(safeDesc, prometheus.GaugeValue, float64(*s.SafeBytes), job, uid))
			}
		}
	}
	w.mu.Unlock()
	for _, m := range all {
		ch <- m
	}
}
