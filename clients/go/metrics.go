package holdfast

import (
	"strings"
	"sync/atomic"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
)

// MetricGroup creates the metrics of a function. The metrics appear on the nodes' Prometheus endpoint, in the console and in
// `holdfast metrics`, and start from zero in each attempt. Asking for a name again returns the same metric. Groups and metrics are
// safe for concurrent use.
//
// A subtask reports up to 200 metrics, with names and groups of up to 128 bytes. Additional metrics cause a warning, and are not
// reported.
type MetricGroup struct {
	registry   *probe.Registry
	uid, group string
}

func (c runtimeContext) MetricGroup() MetricGroup {
	if c.Runtime == nil { // the job is being planned
		return MetricGroup{registry: new(probe.Registry)}
	}
	return MetricGroup{registry: &c.Runtime.Probe().Metrics, uid: c.UID}
}

// AddGroup returns a subgroup. The subgroup's name consists of the names of all enclosing groups followed by `names`, joined by
// dots.
func (g MetricGroup) AddGroup(names ...string) MetricGroup {
	if g.group != "" {
		names = append([]string{g.group}, names...)
	}
	g.group = strings.Join(names, ".")
	return g
}

func (g MetricGroup) name(name string) probe.Name {
	return probe.Name{OperatorUID: g.uid, Group: g.group, Name: name}
}

// Counter returns the counter with the given name.
func (g MetricGroup) Counter(name string) Counter { return Counter{g.registry.Counter(g.name(name))} }

// Gauge registers a gauge that reports the result of the function `value`. `value` is called about twice a second, between two
// records. It may therefore read the fields of the operator's function, but no keyed state.
func (g MetricGroup) Gauge(name string, value func() float64) { g.registry.Gauge(g.name(name), value) }

// Histogram returns a histogram whose buckets have the given upper bounds. The default bounds are 0.001, 0.002, 0.005, 0.01 and so
// on up to a million. Histogram panics unless the bounds are at most 64 finite numbers in ascending order.
func (g MetricGroup) Histogram(name string, bounds ...float64) Histogram {
	return Histogram{g.registry.Histogram(g.name(name), bounds)}
}

// Counter counts events. Get one from a [MetricGroup].
type Counter struct{ count *atomic.Int64 }

// Inc adds one.
func (c Counter) Inc() { c.count.Add(1) }

// Add adds n.
func (c Counter) Add(n int64) { c.count.Add(n) }

// Count returns the current count.
func (c Counter) Count() int64 { return c.count.Load() }

// Histogram measures the distribution of values. Get one from a [MetricGroup].
type Histogram struct{ buckets *probe.Histogram }

// Update adds a value. It ignores infinities and NaN.
func (h Histogram) Update(value float64) { h.buckets.Update(value) }
