package stateserver

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/budget"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

var (
	budgetDesc  = prometheus.NewDesc("holdfast_stateserver_memory_budget_bytes", "Memory that all jobs together may use on this node.", nil, nil)
	neededDesc  = prometheus.NewDesc("holdfast_stateserver_memory_needed_bytes", "The part of the memory budget that jobs cannot give back. When it exceeds the budget, the job that holds most is suspended.", nil, nil)
	holdingDesc = prometheus.NewDesc("holdfast_stateserver_job_memory_bytes", "Memory that a job holds on this node, caches included, by use. The name is empty for what all jobs share.", []string{"job_name", "use"}, nil)
	usedDesc    = prometheus.NewDesc("holdfast_stateserver_quota_used", "What a job, a user or the cluster uses of a resource that has a quota: log_bytes, storage_bytes or subtasks. Only the leader has it.", []string{"subject", "resource"}, nil)
	quotaDesc   = prometheus.NewDesc("holdfast_stateserver_quota_limit", "The quota of a job, a user or the cluster. Only the leader has it.", []string{"subject", "resource"}, nil)
)

// limitsCollector reads the memory budget and the quotas at each scrape.
type limitsCollector struct{ s *Server }

// Describe implements prometheus.Collector.
func (c limitsCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{budgetDesc, neededDesc, holdingDesc, usedDesc, quotaDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c limitsCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	if b := c.s.cfg.Memory; b != nil {
		gauge(budgetDesc, float64(b.Limit()))
		gauge(neededDesc, float64(b.Needed()))
		byName := map[budget.Holding]int64{} // all generations of a job share one name
		for _, h := range b.Holdings() {
			byName[budget.Holding{Job: c.s.jobName(h.Job), Use: h.Use}] += h.Bytes
		}
		for h, bytes := range byName {
			gauge(holdingDesc, float64(bytes), h.Job, string(h.Use))
		}
	}
	if c.s.node.LeaderID() != c.s.node.ID() {
		return
	}
	var usage []*holdfastv1.Usage
	c.s.node.Read(func(view *coordinator.View, _ *keyed.Store) { usage = view.Usage() })
	for _, u := range usage {
		if u.Limit > 0 {
			gauge(usedDesc, float64(u.Used), u.Subject, coordinator.ResourceName(u.Resource))
			gauge(quotaDesc, float64(u.Limit), u.Subject, coordinator.ResourceName(u.Resource))
		}
	}
}
