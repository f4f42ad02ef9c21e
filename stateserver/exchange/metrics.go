package exchange

import "github.com/prometheus/client_golang/prometheus"

var (
	recordsDesc = prometheus.NewDesc("holdfast_exchange_records_total", "Records between subtasks that this node has moved, by direction: sent by subtasks whose workers are connected here, or received for them.", []string{"direction"}, nil)
	bytesDesc   = prometheus.NewDesc("holdfast_exchange_bytes_total", "Bytes of keys and values of records between subtasks, by direction.", []string{"direction"}, nil)
	queuedDesc  = prometheus.NewDesc("holdfast_exchange_queued_bytes", "Bytes of records on this node that have come for subtasks and are not processed yet.", nil, nil)
	fullDesc    = prometheus.NewDesc("holdfast_exchange_backpressured_seconds_total", "Time that subtasks on this node could not send records because those that they send to are slower, summed over the subtasks.", nil, nil)
)

// Describe implements prometheus.Collector.
func (x *Exchange) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{recordsDesc, bytesDesc, queuedDesc, fullDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (x *Exchange) Collect(ch chan<- prometheus.Metric) {
	c := x.counters()
	counter := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
	}
	counter(recordsDesc, float64(c.RecordsOut), "sent")
	counter(recordsDesc, float64(c.RecordsIn), "received")
	counter(bytesDesc, float64(c.BytesOut), "sent")
	counter(bytesDesc, float64(c.BytesIn), "received")
	counter(fullDesc, c.WithoutRoom.Seconds())
	ch <- prometheus.MustNewConstMetric(queuedDesc, prometheus.GaugeValue, float64(c.Queued))
}

// counters sums the counters of all open and closed ports.
func (x *Exchange) counters() Counters {
	x.mu.RLock()
	c := x.total
	ports := make([]*Port, 0, len(x.open))
	for p := range x.open {
		ports = append(ports, p)
	}
	x.mu.RUnlock()
	for _, p := range ports {
		of := p.Counters()
		c.add(of)
		c.Queued += of.Queued
	}
	return c
}
