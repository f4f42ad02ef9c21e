package holdfast

import (
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// WindowedStream is a stream whose values are in windows.
type WindowedStream[K Key, T any] struct {
	keyed *KeyedStream[K, T]
	plan  windowPlan[T]
	// all: there is one key for everything.
	all bool
}

// windowPlan is what the program says of its windows.
type windowPlan[T any] struct {
	windows  WindowAssigner
	lateness time.Duration
	late     *OutputTag[T]
	early    time.Duration
}

func (p *windowPlan[T]) check() error {
	if err := p.windows.check(); err != nil {
		return err
	}
	byTime := p.windows.kind != countedWindows
	switch {
	case p.lateness < 0 || p.lateness%time.Millisecond != 0 || p.early < 0 || p.early%time.Millisecond != 0:
		return fmt.Errorf("the lateness and the time between early results must be whole milliseconds from 0 on, and are %s and %s", p.lateness, p.early)
	case (p.lateness != 0 || p.late != nil) && (!byTime || p.windows.processing):
		return fmt.Errorf("nothing is late where windows go by the clock or by count: leave out the allowed lateness and the output of late records")
	case p.early != 0 && !byTime:
		return fmt.Errorf("windows by count have no early results")
	}
	return nil
}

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
	if r, ok := out.(reviser); ok {
		return r.revision()
	}
	return nil
}

// reviser is a collector that knows which result of a window is being emitted.
type reviser interface{ revision() *Revision }

// Window puts the values of each key into windows:
//
//	perMinute := holdfast.Window(words, holdfast.TumblingEventTimeWindows(time.Minute))
//	counts := holdfast.AggregateWindow(perMinute, "counts", holdfast.Count[string]())
//
// A window gives its result when the watermark has reached its end. Records that come after the clock has moved the watermark
// there lead to a [Revision].
func Window[K Key, T any](s *KeyedStream[K, T], windows WindowAssigner) *WindowedStream[K, T] {
	return &WindowedStream[K, T]{keyed: s, plan: windowPlan[T]{windows: windows}}
}

// WindowAll puts all values into windows, whatever their keys. One subtask has them all, and the key of the results is "".
func WindowAll[T any](s *DataStream[T], windows WindowAssigner) *WindowedStream[string, T] {
	w := Window(KeyBy(s, func(T) string { return "" }), windows)
	w.all = true
	return w
}

// AllowedLateness keeps windows for so long after their end. Each value that comes meanwhile gives the result once more.
func (w *WindowedStream[K, T]) AllowedLateness(lateness time.Duration) *WindowedStream[K, T] {
	c := *w
	c.plan.lateness = lateness
	return &c
}

// SideOutputLateData puts out values that are too late for their windows under a tag, for [GetSideOutput]. Without it they are left out.
func (w *WindowedStream[K, T]) SideOutputLateData(tag OutputTag[T]) *WindowedStream[K, T] {
	c := *w
	c.plan.late = &tag
	return &c
}

// EarlyResults also gives what a window has so far, each time that the clock has gone on by so much and something has changed.
func (w *WindowedStream[K, T]) EarlyResults(every time.Duration) *WindowedStream[K, T] {
	c := *w
	c.plan.early = every
	return &c
}

// AggregateWindow gives a result for each window. Of its values only the accumulator is kept.
func AggregateWindow[K Key, T, ACC, OUT any](w *WindowedStream[K, T], uid string, fn AggregateFunction[T, ACC, OUT]) *DataStream[WindowResult[K, OUT]] {
	return windowed(w, uid, aggregateKind(fn, "aggregate"), isNilValue(fn), func() (contents[T, OUT], finisher[K, OUT, WindowResult[K, OUT]], any) {
		return &aggregated[T, ACC, OUT]{fn: fn}, asResult[K, OUT], nil
	})
}

// ReduceWindow makes one value of all in a window.
func ReduceWindow[K Key, T any](w *WindowedStream[K, T], uid string, fn ReduceFunction[T]) *DataStream[WindowResult[K, T]] {
	return windowed(w, uid, aggregateKind(fn, "reduce"), isNilValue(fn), func() (contents[T, T], finisher[K, T, WindowResult[K, T]], any) {
		return &reduced[T]{fn: fn}, asResult[K, T], nil
	})
}

func asResult[K Key, OUT any](key K, w TimeWindow, value OUT, out Collector[WindowResult[K, OUT]]) error {
	out.Collect(WindowResult[K, OUT]{key, w, value, RevisionOf(out)})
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
	return windowed(w, uid, "values", isNilValue(fn), func() (contents[T, []T], finisher[K, []T, OUT], any) {
		fn := instance(fn)
		return &listed[T]{}, fn.Process, fn
	})
}

// windowed adds the operator. aggregate is the kind of what it computes, and begin is windowing.begin.
func windowed[K Key, T, V, OUT any](w *WindowedStream[K, T], uid, aggregate string, missing bool, begin func() (contents[T, V], finisher[K, V, OUT], any)) *DataStream[OUT] {
	env := w.keyed.base.env
	if err := w.plan.check(); err != nil {
		env.problem(fmt.Errorf("the windows of operator %q: %w", uid, err))
	}
	var fn *windowing[K, T, V, OUT]
	if !missing {
		fn = &windowing[K, T, V, OUT]{plan: w.plan, selector: w.keyed.selector, begin: begin}
	}
	out := operate(w.keyed, uid, "Window", fn, func(fn *windowing[K, T, V, OUT], out emitter[OUT], here place) handler[T] {
		c := &collector[OUT]{emit: out, here: here}
		fn.out = c
		return handler[T]{timer: onTimer[K](fn, c), value: func(v T) error {
			c.begin()
			return c.end(fn.take(v))
		}}
	})
	out.op.definition = &holdfastv1.OperatorDefinition{
		Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: w.plan.windows.definition(), Aggregates: []*holdfastv1.AggregateDefinition{{Kind: aggregate}},
		AllowedLatenessMs: milliseconds(w.plan.lateness), LateOutput: w.plan.late != nil, EarlyResultsMs: milliseconds(w.plan.early),
	}
	if w.all {
		out.SetParallelism(1)
	}
	return out
}

// String implements fmt.Stringer.
func (r WindowResult[K, OUT]) String() string {
	return fmt.Sprintf("%v %v %v", r.Key, r.Window, r.Value)
}
