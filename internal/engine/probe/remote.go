package probe

import (
	"slices"
	"time"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Remote holds the newest report that a program in the simple mode has sent about the functions of one operator instance.
type Remote struct {
	attempt *Attempt
	uid     string
	opened  time.Time

	// The attempt's mu guards the following fields. `times` holds one entry for each function.
	times     []*busyTime
	functions []*holdfastv1.FunctionTime
	metrics   []*holdfastv1.Metric
	truncated bool
}

// Remote registers an instance of the given operator, and returns the Remote that stores the instance's reports.
func (a *Attempt) Remote(uid string) *Remote {
	r := &Remote{attempt: a, uid: uid, opened: time.Now()}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.remote = append(a.remote, r)
	return r
}

// Update stores a report. The functions must be listed in the same order each time.
func (r *Remote) Update(reports []*simplev1.FunctionReport) {
	r.attempt.mu.Lock()
	defer r.attempt.mu.Unlock()
	r.functions, r.metrics, r.truncated = nil, nil, false
	for i, f := range reports[:min(len(reports), MaxFunctions)] {
		if i == len(r.times) {
			r.times = append(r.times, &busyTime{since: r.opened})
		}
		name := Cut(f.GetName(), MaxNameBytes)
		r.times[i].total = time.Duration(f.GetBusyMs()) * time.Millisecond
		r.functions = append(r.functions, &holdfastv1.FunctionTime{OperatorUid: r.uid, Function: name, MsPerSecond: r.times[i].rate(time.Now())})
		r.truncated = r.truncated || f.GetMetricsTruncated()
		for _, reported := range f.GetMetrics() {
			if m := r.metric(name, reported); len(r.metrics) < MaxMetrics && WithinLimits(m) {
				r.metrics = append(r.metrics, m)
			} else {
				r.truncated = true
			}
		}
	}
}

func (r *Remote) metric(function string, m *simplev1.Metric) *holdfastv1.Metric {
	out := &holdfastv1.Metric{OperatorUid: r.uid, Function: function, Group: m.GetGroup(), Name: m.GetName()}
	switch v := m.GetValue().(type) {
	case *simplev1.Metric_Counter:
		out.Value = &holdfastv1.Metric_Counter{Counter: v.Counter}
	case *simplev1.Metric_Gauge:
		out.Value = &holdfastv1.Metric_Gauge{Gauge: v.Gauge}
	case *simplev1.Metric_Histogram:
		h := v.Histogram
		out.Value = &holdfastv1.Metric_Histogram{Histogram: &holdfastv1.Histogram{
			Bounds: slices.Clone(h.GetBounds()), Counts: slices.Clone(h.GetCounts()), Sum: h.GetSum(), Min: h.GetMin(), Max: h.GetMax(),
		}}
	}
	return out
}
