package main

import (
	"cmp"
	"fmt"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/generated/job"
)

func assigner(n job.Node) holdfast.WindowAssigner {
	switch {
	case n.Count > 0 && n.Slide > 0:
		return holdfast.SlidingCountWindows(int(n.Count), int(n.Slide))
	case n.Count > 0:
		return holdfast.CountWindows(int(n.Count))
	case n.Calendar != "":
		zone, _ := time.LoadLocation(n.Zone) // the reference has loaded it
		units := map[string]holdfast.CalendarUnit{"week": holdfast.Week, "month": holdfast.Month, "quarter": holdfast.Quarter, "year": holdfast.Year}
		return holdfast.CalendarWindows(units[n.Calendar]).In(zone)
	case n.Gap > 0:
		return holdfast.EventTimeSessionWindows(ms(n.Gap))
	case n.Slide > 0:
		return holdfast.SlidingEventTimeWindows(ms(n.Size), ms(n.Slide)).Offset(ms(n.Offset))
	}
	return holdfast.TumblingEventTimeWindows(ms(n.Size)).Offset(ms(n.Offset))
}

// sums is an aggregate of the program's own.
type sums struct {
	Count int64 `json:"count"`
	Sum   int64 `json:"sum"`
	// Squares is the sum of the last three digits of each square.
	Squares int64 `json:"squares"`
}

func (sums) CreateAccumulator() sums { return sums{} }
func (sums) Add(it item, s sums) sums {
	return sums{s.Count + 1, s.Sum + it.N, s.Squares + it.N*it.N%1000}
}
func (sums) Merge(a, b sums) sums {
	return sums{a.Count + b.Count, a.Sum + b.Sum, a.Squares + b.Squares}
}
func (sums) GetResult(s sums) sums { return s }

func odd(it item) *int64 {
	if it.N%2 == 0 {
		return nil
	}
	return &it.N
}

// windowNode is a window that is being built.
type windowNode struct {
	job.Node
	*builder
	check checker
	late  holdfast.OutputTag[item]
}

func (b *builder) window(n job.Node, in *stream, check checker) *stream {
	w := windowNode{n, b, check, holdfast.OutputTag[item]{ID: n.ID + "-late"}}
	windowed := holdfast.Window(byKey(in), assigner(n))
	if n.Lateness > 0 {
		windowed = windowed.AllowedLateness(ms(n.Lateness))
	}
	if n.Early > 0 {
		windowed = windowed.EarlyResults(ms(n.Early))
	}
	if n.LateOutput {
		windowed = windowed.SideOutputLateData(w.late)
	}
	number, same := func(it item) int64 { return it.N }, func(n int64) int64 { return n }
	switch n.Aggregate {
	case "top":
		return apply(holdfast.Top(windowed, n.ID, job.Ranks, holdfast.Descending(number)), n.ID+"-result", func(r holdfast.Ranked[item]) (item, error) {
			return item{r.Value.Key, fmt.Sprint(w.tag(r.Window), "#", r.Rank), r.Value.N}, nil
		})
	case "count":
		return results(w, holdfast.AggregateWindow(windowed, n.ID, holdfast.Count[item]()), same)
	case "sum":
		return results(w, holdfast.AggregateWindow(windowed, n.ID, holdfast.SumOf(number)), same)
	case "min":
		return results(w, holdfast.AggregateWindow(windowed, n.ID, holdfast.MinOf(number)), same)
	case "max":
		return results(w, holdfast.AggregateWindow(windowed, n.ID, holdfast.MaxOf(number)), same)
	case "nullable":
		return results(w, holdfast.AggregateWindow(windowed, n.ID, holdfast.SkipNil(odd, holdfast.SumOf(same))), func(sum *int64) int64 {
			return *cmp.Or(sum, new(int64(998)))
		})
	case "own":
		return results(w, holdfast.AggregateWindow(windowed, n.ID, sums{}), func(s sums) int64 { return s.Squares + s.Count })
	case "named":
		return results(w, holdfast.AggregateWindow(windowed, n.ID, sums{}), func(s sums) int64 { return s.Sum*7 + s.Count })
	case "reduce":
		add := holdfast.ReduceFunc[item](func(a, b item) (item, error) { return item{a.Key, a.Tag, a.N + b.N}, nil })
		return results(w, holdfast.ReduceWindow(windowed, n.ID, add), number)
	}
	made := holdfast.ProcessWindow(windowed, n.ID, holdfast.ProcessWindowFunc[string, item, item](
		func(key string, window holdfast.TimeWindow, all []item, out holdfast.Collector[item]) error {
			var result int64
			for _, it := range all {
				if n.Aggregate == "ordered" {
					result = (result*31 + it.N) % 1000003
				} else {
					result += it.N
				}
			}
			out.Collect(item{key, w.tag(window), result})
			return check(result)
		}))
	observeLate(w, made)
	return b.guarded(n, made)
}

func results[V any](w windowNode, made *holdfast.DataStream[holdfast.WindowResult[string, V]], number func(V) int64) *stream {
	observeLate(w, made)
	return w.guarded(w.Node, apply(made, w.ID+"-result", func(r holdfast.WindowResult[string, V]) (item, error) {
		return item{r.Key, w.tag(r.Window), number(r.Value)}, w.check(number(r.Value))
	}))
}

func observeLate[T any](w windowNode, made *holdfast.DataStream[T]) {
	if w.LateOutput {
		w.observe(w.ID+".late", holdfast.GetSideOutput(made, w.late))
	}
}

// tag names a window.
func (w windowNode) tag(window holdfast.TimeWindow) string {
	if w.Count > 0 {
		return "#"
	}
	return fmt.Sprint(window.Start-job.Origin, "..", window.End-job.Origin)
}
