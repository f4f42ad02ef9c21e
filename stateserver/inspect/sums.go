package inspect

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxSums limits the number of a job's metrics in one response.
const maxSums = 2000

// Sums adds up metrics of the same name. Its zero value is ready to use.
type Sums struct {
	// Truncated is set once a metric has been left out.
	Truncated bool
	byName    map[metricName]*holdfastv1.JobMetric
}

// metricName identifies a metric by its operator, function, group, name and kind.
type metricName [5]string

// AddSubtask adds the metric of one subtask.
func (s *Sums) AddSubtask(m *holdfastv1.Metric) {
	value := float64(m.GetCounter()) + m.GetGauge()
	one := &holdfastv1.JobMetric{Total: m, Subtasks: 1, Min: value, Max: value}
	if h := m.GetHistogram(); h != nil {
		one.Min, one.Max = h.Min, h.Max
		for _, n := range h.Counts {
			one.Count += n
		}
	}
	s.Add(one)
}

// Add adds a metric that is already summed over some subtasks. It skips a histogram whose bounds differ from those of the first
// histogram with the same name.
func (s *Sums) Add(m *holdfastv1.JobMetric) {
	t := m.Total
	if t.GetValue() == nil { // a newer node knows more kinds
		return
	}
	name := metricName{t.OperatorUid, cmp.Or(t.Function, t.OperatorUid), t.Group, t.Name, reflect.TypeOf(t.Value).String()}
	switch sum := s.byName[name]; {
	case sum == nil && len(s.byName) < maxSums:
		if s.byName == nil {
			s.byName = map[metricName]*holdfastv1.JobMetric{}
		}
		s.byName[name] = proto.CloneOf(m)
	case sum != nil && slices.Equal(sum.Total.GetHistogram().GetBounds(), t.GetHistogram().GetBounds()):
		merge(sum, m)
	default:
		s.Truncated = true
	}
}

func merge(sum, m *holdfastv1.JobMetric) {
	sum.Subtasks += m.Subtasks
	least, greatest := min(sum.Min, m.Min), max(sum.Max, m.Max)
	switch v := sum.Total.Value.(type) {
	case *holdfastv1.Metric_Counter:
		v.Counter += m.Total.GetCounter()
	case *holdfastv1.Metric_Gauge:
		v.Gauge += m.Total.GetGauge()
	case *holdfastv1.Metric_Histogram:
		if m.Count == 0 {
			return
		}
		if sum.Count == 0 {
			least, greatest = m.Min, m.Max
		}
		h, more := v.Histogram, m.Total.GetHistogram()
		for i, n := range more.Counts {
			h.Counts[i] += n
		}
		sum.Count, h.Sum, h.Min, h.Max = sum.Count+m.Count, h.Sum+more.Sum, least, greatest
	}
	sum.Min, sum.Max = least, greatest
}

// Sorted returns the sums, sorted by name and with the quantiles filled in.
func (s *Sums) Sorted() (all []*holdfastv1.JobMetric) {
	for _, name := range slices.SortedFunc(maps.Keys(s.byName), func(a, b metricName) int { return slices.Compare(a[:], b[:]) }) {
		m := s.byName[name]
		if h, n := m.Total.GetHistogram(), float64(m.Count); n > 0 {
			m.P50, m.P95, m.P99 = valueAt(h, .5*n), valueAt(h, .95*n), valueAt(h, .99*n)
		}
		all = append(all, m)
	}
	return all
}

// valueAt estimates the value of a positive rank, assuming that values are spread evenly within their bucket.
func valueAt(h *holdfastv1.Histogram, rank float64) float64 {
	lower := h.Min
	for i, n := range h.Counts {
		upper := h.Max
		if i < len(h.Bounds) {
			upper = min(upper, h.Bounds[i])
		}
		if rank <= float64(n) {
			return lower + (upper-lower)*rank/float64(n)
		}
		rank, lower = rank-float64(n), max(lower, upper)
	}
	return h.Max
}
