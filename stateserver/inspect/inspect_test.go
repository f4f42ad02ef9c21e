package inspect

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestSums_QuantilesAreCloseToThoseOfTheValues(t *testing.T) {
	var sums Sums
	var values []float64
	random := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{0, 3000, 0, 7000} {
		var subtask probe.Registry
		h := subtask.Histogram(probe.Name{Name: "h"}, nil)
		for range n {
			values = append(values, 30+900*random.Float64())
			h.Update(values[len(values)-1])
		}
		all, _ := subtask.Values()
		sums.AddSubtask(all[0])
	}
	slices.Sort(values)
	m := sums.Sorted()[0]
	for rank, got := range map[int]float64{0: m.Min, 5000: m.P50, 9500: m.P95, 9900: m.P99, 9999: m.Max} {
		if math.Abs(got/values[rank]-1) > .02 || m.Count != 10_000 || m.Subtasks != 4 {
			t.Errorf("rank %d of %d in %d subtasks: got %v, want about %v", rank, m.Count, m.Subtasks, got, values[rank])
		}
	}
}

func TestBoundMetrics_KeepsEachValidOneOnce(t *testing.T) {
	one := &holdfastv1.Metric_Counter{Counter: 1}
	histogram := func(counts int, bounds ...float64) *holdfastv1.Metric {
		return &holdfastv1.Metric{OperatorUid: "op", Value: &holdfastv1.Metric_Histogram{Histogram: &holdfastv1.Histogram{Bounds: bounds, Counts: make([]uint64, counts)}}}
	}
	for _, bad := range []*holdfastv1.Metric{
		{OperatorUid: "op"}, {OperatorUid: "other", Value: one}, {OperatorUid: "op", Name: strings.Repeat("x", 129), Value: one},
		histogram(1, 1), histogram(3, 2, 1), histogram(2, math.NaN()),
	} {
		kept, truncated := BoundMetrics([]*holdfastv1.Metric{{OperatorUid: "op", Value: one}, bad, {OperatorUid: "op", Function: "op", Value: one}}, []string{"op"})
		if len(kept) != 1 || kept[0].GetCounter() != 2 || !truncated {
			t.Errorf("with %v: kept %v, truncated %v", bad, kept, truncated)
		}
	}
}

func TestRecent_KeepsTheNewestWithinItsBounds(t *testing.T) {
	var r Recent
	const jobs = 200
	long := strings.Repeat("x", 10_000)
	for job := range jobs {
		r.AddSample(fmt.Sprint(job), &holdfastv1.RecordSample{Operator: "rare"})
		for n := range int64(50) {
			r.AddLine(fmt.Sprint(job), nil, &holdfastv1.LogLine{TimeMs: n, Text: long})
			r.AddSample(fmt.Sprint(job), &holdfastv1.RecordSample{Operator: "frequent", TimeMs: n})
		}
	}
	size := 0
	for job := range jobs {
		lines, _ := r.Of(fmt.Sprint(job))
		for _, l := range lines {
			size += len(l.Text)
		}
	}
	if oldest, _ := r.Of("0"); size > nodeBytes || size < nodeBytes/2 || oldest != nil {
		t.Errorf("%d bytes are kept, with %d lines of the oldest job", size, len(oldest))
	}
	lines, samples := r.Of(fmt.Sprint(jobs - 1))
	if len(lines) != 30 || lines[29].TimeMs != 49 || len(samples) != 11 || samples[0].Operator != "rare" || samples[1].TimeMs != 40 {
		t.Errorf("the newest job has %d lines, and the samples %v", len(lines), samples)
	}
}
