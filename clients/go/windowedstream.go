package holdfast

import (
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/window"
)

// WindowedStream is a stream whose values are in windows.
type WindowedStream[K Key, T any] struct{ windows window.Stream[K, T] }

// WindowResult is what came of the values of a key in a window.
type WindowResult[K Key, OUT any] struct {
	Key    K          `json:"key"`
	Window TimeWindow `json:"window"`
	Value  OUT        `json:"value"`
	// Revision is nil for a first result.
	Revision *Revision `json:"revision,omitempty"`
}

// Revision marks the result of a window that is emitted after the watermark has closed the window. That happens when records come in order
// after the clock has moved time on, as after a pause of their producer. A revision has the whole result, and replaces any earlier one of
// its window. There are none in strict time: see [StreamExecutionEnvironment.EnableStrictTime].
type Revision struct {
	// Replaces lists the sessions, emitted earlier, that have become part of a revised session.
	Replaces []TimeWindow `json:"replaces,omitempty"`
}

// RevisionOf tells a [ProcessWindowFunction] whether its call is for a revision. It returns nil for a first result.
func RevisionOf[OUT any](out Collector[OUT]) *Revision {
	c, ok := out.(*chain.Collector[OUT])
	if !ok || window.RevisionOf(c) == nil {
		return nil
	}
	r := new(Revision)
	for _, w := range window.RevisionOf(c).Replaces {
		r.Replaces = append(r.Replaces, TimeWindow(w))
	}
	return r
}

// Window puts the values of each key into windows:
//
//	perMinute := holdfast.Window(words, holdfast.TumblingEventTimeWindows(time.Minute))
//	counts := holdfast.AggregateWindow(perMinute, "counts", holdfast.Count[string]())
//
// A window gives its result when the watermark has reached its end. Records that come after the clock has moved the watermark
// there lead to a [Revision].
func Window[K Key, T any](s *KeyedStream[K, T], windows WindowAssigner) *WindowedStream[K, T] {
	return &WindowedStream[K, T]{window.Stream[K, T]{Keyed: s.keyed, Plan: window.Plan{Assigner: windows.assigner}}}
}

// WindowAll puts all values into windows, whatever their keys. One subtask has them all, and the key of the results is "".
func WindowAll[T any](s *DataStream[T], windows WindowAssigner) *WindowedStream[string, T] {
	w := Window(KeyBy(s, func(T) string { return "" }), windows)
	w.windows.All = true
	return w
}

// AllowedLateness keeps windows for so long after their end. Each value that comes meanwhile gives the result once more.
func (w *WindowedStream[K, T]) AllowedLateness(lateness time.Duration) *WindowedStream[K, T] {
	c := *w
	c.windows.Plan.Lateness = lateness
	return &c
}

// SideOutputLateData puts out values that are too late for their windows under a tag, for [GetSideOutput]. Without it they are left out.
func (w *WindowedStream[K, T]) SideOutputLateData(tag OutputTag[T]) *WindowedStream[K, T] {
	c := *w
	c.windows.Plan.Late = &tag.ID
	return &c
}

// EarlyResults also gives what a window has so far, each time that the clock has gone on by so much and something has changed.
func (w *WindowedStream[K, T]) EarlyResults(every time.Duration) *WindowedStream[K, T] {
	c := *w
	c.windows.Plan.Early = every
	return &c
}

// AggregateWindow gives a result for each window. Of its values only the accumulator is kept.
func AggregateWindow[K Key, T, ACC, OUT any](w *WindowedStream[K, T], uid string, fn AggregateFunction[T, ACC, OUT]) *DataStream[WindowResult[K, OUT]] {
	start := func() (window.Contents[T, OUT], window.Finisher[K, OUT, WindowResult[K, OUT]], any) {
		return &window.Aggregated[T, ACC, OUT]{Fn: fn}, asResult[K, OUT], nil
	}
	return &DataStream[WindowResult[K, OUT]]{window.Add(&w.windows, uid, aggregate.Kind(fn, "aggregate"), chain.IsNilValue(fn), start)}
}

// ReduceWindow makes one value of all in a window.
func ReduceWindow[K Key, T any](w *WindowedStream[K, T], uid string, fn ReduceFunction[T]) *DataStream[WindowResult[K, T]] {
	start := func() (window.Contents[T, T], window.Finisher[K, T, WindowResult[K, T]], any) {
		return &window.Reduced[T]{Fn: fn}, asResult[K, T], nil
	}
	return &DataStream[WindowResult[K, T]]{window.Add(&w.windows, uid, aggregate.Kind(fn, "reduce"), chain.IsNilValue(fn), start)}
}

func asResult[K Key, OUT any](key K, w window.Window, value OUT, out *chain.Collector[WindowResult[K, OUT]]) error {
	out.Collect(WindowResult[K, OUT]{key, TimeWindow(w), value, RevisionOf[WindowResult[K, OUT]](out)})
	return nil
}

// ProcessWindowFunction makes any number of values of those in a window. They come in the order of their times; in strict time,
// in the order of their arrival.
type ProcessWindowFunction[K Key, IN, OUT any] interface {
	Process(key K, window TimeWindow, elements []IN, out Collector[OUT]) error
}

// ProcessWindowFunc makes a ProcessWindowFunction of a plain function.
type ProcessWindowFunc[K Key, IN, OUT any] func(key K, window TimeWindow, elements []IN, out Collector[OUT]) error

// Process implements ProcessWindowFunction.
func (f ProcessWindowFunc[K, IN, OUT]) Process(key K, window TimeWindow, elements []IN, out Collector[OUT]) error {
	return f(key, window, elements, out)
}

// ProcessWindow gives a function all values of a window. Until then the cluster keeps them one by one; their type is as in
// [ValueStateDescriptor]. AggregateWindow needs less room.
func ProcessWindow[K Key, T, OUT any](w *WindowedStream[K, T], uid string, fn ProcessWindowFunction[K, T, OUT]) *DataStream[OUT] {
	start := func() (window.Contents[T, []T], window.Finisher[K, []T, OUT], any) {
		fn := chain.Copy(fn)
		return &window.Listed[T]{}, func(key K, w window.Window, values []T, out *chain.Collector[OUT]) error {
			return fn.Process(key, TimeWindow(w), values, out)
		}, fn
	}
	return &DataStream[OUT]{window.Add(&w.windows, uid, "values", chain.IsNilValue(fn), start)}
}

// String implements fmt.Stringer.
func (r WindowResult[K, OUT]) String() string {
	return fmt.Sprintf("%v %v %v", r.Key, r.Window, r.Value)
}
