package holdfast

import (
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/window"
)

// WindowedStream is a keyed stream whose values are grouped into windows.
type WindowedStream[K Key, T any] struct{ windows window.Stream[K, T] }

// WindowResult is the result of one window for one key.
type WindowResult[K Key, OUT any] struct {
	Key    K          `json:"key"`
	Window TimeWindow `json:"window"`
	Value  OUT        `json:"value"`
	// Revision is nil for a first result.
	Revision *Revision `json:"revision,omitempty"`
}

// Revision marks a window result that is emitted after the watermark has closed the window. This happens when the clock has
// advanced event time and older records then arrive, for example after a producer has paused. A revision holds the complete result
// and replaces any earlier result of the same window. There are no revisions in strict time: see
// [StreamExecutionEnvironment.EnableStrictTime].
type Revision struct {
	// Replaces lists the previously emitted sessions that have been merged into this revised session.
	Replaces []TimeWindow `json:"replaces,omitempty"`
}

// RevisionOf returns the revision that a [ProcessWindowFunction] is being called for, or nil for a window's first result. `out`
// must be the collector that the function received.
func RevisionOf[OUT any](out Collector[OUT]) *Revision {
	c, _ := out.(revisionCollector[OUT])
	return publicRevision(c.revision)
}

// revisionCollector is the collector that a ProcessWindowFunction gets for a revision.
type revisionCollector[OUT any] struct {
	Collector[OUT]
	revision *window.Revision
}

func publicRevision(revision *window.Revision) *Revision {
	if revision == nil {
		return nil
	}
	r := new(Revision)
	for _, w := range revision.Replaces {
		r.Replaces = append(r.Replaces, TimeWindow(w))
	}
	return r
}

// Window groups the values of each key into windows:
//
//	perMinute := holdfast.Window(words, holdfast.TumblingEventTimeWindows(time.Minute))
//	counts := holdfast.AggregateWindow(perMinute, "counts", holdfast.Count[string]())
//
// A window emits its result when the watermark reaches the end of the window. If the clock has advanced the watermark, records that
// still arrive for the window cause a [Revision].
func Window[K Key, T any](s *KeyedStream[K, T], windows WindowAssigner) *WindowedStream[K, T] {
	return &WindowedStream[K, T]{window.Stream[K, T]{Keyed: s.keyed, Plan: window.Plan{Assigner: windows.assigner}}}
}

// WindowAll groups all values into windows, without keys. One subtask processes them all, and the results have the key "".
func WindowAll[T any](s *DataStream[T], windows WindowAssigner) *WindowedStream[string, T] {
	w := Window(KeyBy(s, func(T) string { return "" }), windows)
	w.windows.All = true
	return w
}

// AllowedLateness keeps each window for the given time after its end. Each value that arrives during that time makes the window
// emit an updated result.
func (w *WindowedStream[K, T]) AllowedLateness(lateness time.Duration) *WindowedStream[K, T] {
	c := *w
	c.windows.Plan.Lateness = lateness
	return &c
}

// SideOutputLateData sends values that are too late for their windows to a side output, which you can read with [GetSideOutput]. By
// default late values are dropped.
func (w *WindowedStream[K, T]) SideOutputLateData(tag OutputTag[T]) *WindowedStream[K, T] {
	c := *w
	c.windows.Plan.Late = &tag.ID
	return &c
}

// EarlyResults makes open windows emit their result so far at the given interval of processing time, if they have received new
// values.
func (w *WindowedStream[K, T]) EarlyResults(every time.Duration) *WindowedStream[K, T] {
	c := *w
	c.windows.Plan.Early = every
	return &c
}

// AggregateWindow computes one result for each window with fn. Only the accumulator is stored, not the values.
//
// [Count], [MinOf], [MaxOf] and [SumOf] of integers are the cheapest choice for tumbling and sliding windows, because the values
// are combined before they are sent to other subtasks. The function that extracts the number from each value may therefore run in
// the sending subtask.
func AggregateWindow[K Key, T, ACC, OUT any](w *WindowedStream[K, T], uid string, fn AggregateFunction[T, ACC, OUT]) *DataStream[WindowResult[K, OUT]] {
	start := func() (window.Contents[T, OUT], window.Finisher[K, OUT, WindowResult[K, OUT]], any) {
		return &window.Aggregated[T, ACC, OUT]{Fn: fn}, asResult[K, OUT], nil
	}
	out := window.Add(&w.windows, uid, aggregate.Kind(fn, "aggregate"), chain.IsNilValue(fn), start)
	window.Combine[T, ACC, OUT](out.Node, w.windows.Plan, fn)
	return &DataStream[WindowResult[K, OUT]]{out}
}

// ReduceWindow combines all values of each window into one with fn.
func ReduceWindow[K Key, T any](w *WindowedStream[K, T], uid string, fn ReduceFunction[T]) *DataStream[WindowResult[K, T]] {
	start := func() (window.Contents[T, T], window.Finisher[K, T, WindowResult[K, T]], any) {
		return &window.Reduced[T]{Fn: fn}, asResult[K, T], nil
	}
	return &DataStream[WindowResult[K, T]]{window.Add(&w.windows, uid, aggregate.Kind(fn, "reduce"), chain.IsNilValue(fn), start)}
}

func asResult[K Key, OUT any](key K, pane window.Pane, value OUT, out *chain.Collector[WindowResult[K, OUT]]) error {
	out.Collect(WindowResult[K, OUT]{key, TimeWindow(pane.Window), value, publicRevision(pane.Revision)})
	return nil
}

// ProcessWindowFunction turns all values of a window into any number of results. The values are ordered by timestamp or, in strict
// time, by arrival.
type ProcessWindowFunction[K Key, IN, OUT any] interface {
	Process(key K, window TimeWindow, elements []IN, out Collector[OUT]) error
}

// ProcessWindowFunc adapts a plain function to [ProcessWindowFunction].
type ProcessWindowFunc[K Key, IN, OUT any] func(key K, window TimeWindow, elements []IN, out Collector[OUT]) error

// Process implements ProcessWindowFunction.
func (f ProcessWindowFunc[K, IN, OUT]) Process(key K, window TimeWindow, elements []IN, out Collector[OUT]) error {
	return f(key, window, elements, out)
}

// ProcessWindowOf returns fn as a [ProcessWindowFunc]. Unlike a conversion, it infers the types.
func ProcessWindowOf[K Key, IN, OUT any](fn func(K, TimeWindow, []IN, Collector[OUT]) error) ProcessWindowFunc[K, IN, OUT] {
	return fn
}

// ProcessWindow calls fn with all values of each window. The cluster stores every value until then, so [AggregateWindow] needs
// less space. [ValueStateDescriptor] lists the types that T may be.
func ProcessWindow[K Key, T, OUT any](w *WindowedStream[K, T], uid string, fn ProcessWindowFunction[K, T, OUT]) *DataStream[OUT] {
	start := func() (window.Contents[T, []T], window.Finisher[K, []T, OUT], any) {
		fn := chain.Copy(fn)
		return &window.Listed[T]{}, func(key K, pane window.Pane, values []T, out *chain.Collector[OUT]) error {
			if pane.Revision != nil {
				return fn.Process(key, TimeWindow(pane.Window), values, revisionCollector[OUT]{out, pane.Revision})
			}
			return fn.Process(key, TimeWindow(pane.Window), values, out)
		}, fn
	}
	return &DataStream[OUT]{window.Add(&w.windows, uid, "values", chain.IsNilValue(fn), start)}
}

// String implements fmt.Stringer.
func (r WindowResult[K, OUT]) String() string {
	return fmt.Sprintf("%v %v %v", r.Key, r.Window, r.Value)
}
