package probe

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Name identifies a metric among those of its kind.
type Name struct{ OperatorUID, Group, Name string }

// Registry holds the metrics of an attempt. It is safe for concurrent use, and its zero value is ready to use.
type Registry struct {
	// `log` may be nil.
	log *slog.Logger

	mu         sync.Mutex
	counters   map[Name]*atomic.Int64
	gauges     map[Name]*gauge
	histograms map[Name]*Histogram
	truncated  bool
}

// `register` returns the metric named n, and calls `create` if that metric does not exist yet. A metric beyond the limits works,
// but is not reported.
func register[M any](r *Registry, all *map[Name]*M, n Name, create func() *M) *M {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := (*all)[n]; m != nil {
		return m
	}
	m := create()
	if len(r.counters)+len(r.gauges)+len(r.histograms) >= MaxMetrics || max(len(n.Group), len(n.Name)) > MaxNameBytes {
		if !r.truncated && r.log != nil {
			r.log.Warn(TooManyMetrics, "group", Cut(n.Group, MaxNameBytes), "name", Cut(n.Name, MaxNameBytes))
		}
		r.truncated = true
		return m
	}
	if *all == nil {
		*all = map[Name]*M{}
	}
	(*all)[n] = m
	return m
}

// Counter returns the counter named n.
func (r *Registry) Counter(n Name) *atomic.Int64 {
	return register(r, &r.counters, n, func() *atomic.Int64 { return new(atomic.Int64) })
}

// A `gauge` holds a user function and the function's latest result. The registry's mu guards `value`.
type gauge struct {
	read  func() float64
	value float64
}

// Gauge adds a gauge, unless one with this name exists.
func (r *Registry) Gauge(n Name, read func() float64) {
	register(r, &r.gauges, n, func() *gauge { return &gauge{read, math.NaN()} })
}

// ReadGauges calls the functions of the gauges, and reports whether there are any. A gauge that panics has no value.
func (r *Registry) ReadGauges() bool {
	r.mu.Lock()
	var all []*gauge
	for _, g := range r.gauges {
		all = append(all, g)
	}
	r.mu.Unlock()
	for _, g := range all {
		v := g.call()
		r.mu.Lock()
		g.value = v
		r.mu.Unlock()
	}
	return len(all) > 0
}

func (g *gauge) call() (v float64) {
	defer func() {
		if recover() != nil {
			v = math.NaN()
		}
	}()
	return g.read()
}

// defaultBounds are the default bucket bounds of a histogram: 1, 2 and 5 times the powers of ten.
var defaultBounds = []float64{
	.001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 5e4, 1e5, 2e5, 5e5, 1e6,
}

// Histogram counts values in buckets. It is safe for concurrent use.
type Histogram struct {
	mu      sync.Mutex
	buckets holdfastv1.Histogram
	used    bool
}

// Histogram returns the histogram named n. It panics if the bounds are invalid.
func (r *Registry) Histogram(n Name, bounds []float64) *Histogram {
	return register(r, &r.histograms, n, func() *Histogram {
		if len(bounds) == 0 {
			bounds = defaultBounds
		} else if !validBounds(bounds) {
			panic(fmt.Sprintf("the bounds of histogram %q must be at most %d finite numbers in ascending order, got %v", n.Name, MaxBounds, bounds))
		}
		return &Histogram{buckets: holdfastv1.Histogram{Bounds: slices.Clone(bounds), Counts: make([]uint64, len(bounds)+1)}}
	})
}

// Update adds a value, unless it is infinite or NaN.
func (h *Histogram) Update(v float64) {
	if !Finite(v) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	b := &h.buckets
	if !h.used {
		h.used, b.Min, b.Max = true, v, v
	}
	i, _ := slices.BinarySearch(b.Bounds, v)
	b.Counts[i]++
	b.Sum, b.Min, b.Max = b.Sum+v, min(b.Min, v), max(b.Max, v)
}

func (h *Histogram) snapshot() *holdfastv1.Histogram {
	h.mu.Lock()
	defer h.mu.Unlock()
	return proto.CloneOf(&h.buckets)
}

// Values returns all metrics in no particular order, and whether some are left out. Gauges report the values read by the last
// ReadGauges.
func (r *Registry) Values() (all []*holdfastv1.Metric, truncated bool) {
	add := func(n Name) *holdfastv1.Metric {
		m := &holdfastv1.Metric{OperatorUid: n.OperatorUID, Group: strings.ToValidUTF8(n.Group, "?"), Name: strings.ToValidUTF8(n.Name, "?")}
		all = append(all, m)
		return m
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for n, c := range r.counters {
		add(n).Value = &holdfastv1.Metric_Counter{Counter: c.Load()}
	}
	for n, g := range r.gauges {
		add(n).Value = &holdfastv1.Metric_Gauge{Gauge: g.value}
	}
	for n, h := range r.histograms {
		add(n).Value = &holdfastv1.Metric_Histogram{Histogram: h.snapshot()}
	}
	return all, r.truncated
}
