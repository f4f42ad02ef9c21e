package leader

import "github.com/prometheus/client_golang/prometheus"

// exportMetrics holds the exporter's metrics. They change only on the leader.
type exportMetrics struct {
	seconds  *prometheus.HistogramVec
	failures *prometheus.CounterVec
	deleted  *prometheus.CounterVec
}

func newExportMetrics() *exportMetrics {
	counterVec := func(name, help, label string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	}
	m := &exportMetrics{
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "holdfast_stateserver_export_seconds", Buckets: prometheus.ExponentialBuckets(0.001, 4, 10),
			Help: "Time to write the metadata of a checkpoint (with the memory backend also its state) or a savepoint, by kind: checkpoint, savepoint. Measured on the leader."}, []string{"kind"}),
		failures: counterVec("holdfast_stateserver_export_failures_total",
			"Failed attempts to access checkpoint storage, by kind: checkpoint or savepoint (writing one), deletion, orphans (searching for abandoned files), topics (deleting those that `Through` made, in Kafka). Counted on the leader.", "kind"),
		deleted: counterVec("holdfast_stateserver_deleted_files_total",
			"Files and directories of checkpoints that were deleted, by reason: subsumed (by a newer checkpoint), job_ended, claimed (by the job that was restored from them), orphan (of an abandoned upload). Counted on the leader.", "reason"),
	}
	for _, k := range []taskKind{exportMetadata, exportSavepoint} {
		m.seconds.WithLabelValues(string(k))
	}
	for _, k := range []taskKind{exportMetadata, exportSavepoint, deleteFiles, collectOrphans} {
		m.failures.WithLabelValues(string(k))
	}
	for _, r := range []string{"subsumed", "job_ended", "claimed", "orphan"} {
		m.deleted.WithLabelValues(r)
	}
	return m
}

func (m *exportMetrics) all() []prometheus.Collector {
	return []prometheus.Collector{m.seconds, m.failures, m.deleted}
}
