package backup

import "github.com/prometheus/client_golang/prometheus"

// Collectors returns the metrics of the schedule.
func (s *Schedule) Collectors() []prometheus.Collector {
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "holdfast_backup_newest_timestamp_seconds",
			Help: "When the newest complete backup of the schedule began, in seconds since 1970. 0 on nodes that do not lead, and where there is none: take the maximum over the nodes.",
		}, func() float64 { return float64(max(s.now().newest.Unix(), 0)) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "holdfast_backup_schedule_unmet",
			Help: "1 on the leader while backups fail, lack a savepoint or take longer than their interval. `holdfast snapshot list` says why.",
		}, func() float64 {
			if s.problem() != "" {
				return 1
			}
			return 0
		}),
	}
}
