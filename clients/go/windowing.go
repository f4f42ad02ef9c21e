package holdfast

import (
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/windows"
)

// windowing is the function behind all windows: T are the values, V what a window makes of them, and OUT what is put out.
type windowing[K Key, T, V, OUT any] struct {
	plan     windowPlan[T]
	selector func(T) K
	// begin makes what belongs to one attempt: what is kept of the values, and what puts out a result. function is the program's, if it
	// is called with results, and may be a RichFunction.
	begin func() (c contents[T, V], finish finisher[K, V, OUT], function any)

	finish   finisher[K, V, OUT]
	function any
	out      *collector[OUT]
	op       *operatorContext
	open     *openWindows[T, V]
	kind     windowsOf[T]
	late     Collector[T]
}

// finisher puts out what a window has made of its values.
type finisher[K Key, V, OUT any] func(key K, w TimeWindow, value V, out Collector[OUT]) error

// windowsOf is what slices, sessions and counted windows differ in. Results go to openWindows.
type windowsOf[T any] interface {
	// take adds a value. It returns false if it is late.
	take(v T) (inTime bool, err error)
	// over gives the results of what is complete with a ms, and forgets what nobody needs any more. With byData it only forgets.
	over(at int64, byData bool) error
	// revised gives the pending revision that a timer names.
	revised(window string) error
	// soFar gives the results of windows that changed and are not complete.
	soFar() error
}

// Open implements RichFunction.
func (w *windowing[K, T, V, OUT]) Open(ctx RuntimeContext) (err error) {
	var kept contents[T, V]
	w.op = ctx.operator()
	if kept, w.finish, w.function = w.begin(); w.function != nil {
		if rich, ok := w.function.(RichFunction); ok {
			if err := rich.Open(ctx); err != nil {
				return err
			}
		}
	}
	if w.plan.late != nil {
		if w.late, err = SideOutput(ctx, *w.plan.late); err != nil {
			return err
		}
	}
	if w.open, err = openWindowsOf(ctx, &w.plan, kept); err != nil {
		return err
	}
	switch a := w.plan.windows; a.kind {
	case countedWindows:
		w.kind = newCountedBlocks(w.open, a)
	case sessionWindows:
		w.kind = &sessions[T, V]{openWindows: w.open, gap: a.size.Milliseconds()}
	default:
		var aligned *windows.Aligned
		if aligned, err = a.aligned(); err == nil {
			w.kind = &slicedWindows[T, V]{openWindows: w.open, windows: aligned}
		}
	}
	return err
}

// Close implements Closer.
func (w *windowing[K, T, V, OUT]) Close() error { return closeFunction(w.function) }

// take is called with each value.
func (w *windowing[K, T, V, OUT]) take(v T) error {
	if w.op.task.isRevision() {
		return w.takeLate(v)
	}
	inTime, err := w.kind.take(v)
	switch {
	case err != nil:
		return err
	case !inTime:
		return w.takeLate(v)
	case len(w.open.results) > 0:
		return w.putOut(w.selector(v))
	}
	return nil
}

func (w *windowing[K, T, V, OUT]) takeLate(v T) error {
	if w.late == nil {
		w.op.countLate("")
		return nil
	}
	w.op.countLate(w.plan.late.ID)
	w.late.Collect(v)
	return nil
}

// putOut emits the results that there are. Each fails on its own.
func (w *windowing[K, T, V, OUT]) putOut(key K) error {
	t := w.op.task
	outer, outerAt := t.revision, t.outputAt
	defer func() { t.revision, t.outputAt = outer, outerAt }()
	for _, r := range w.open.results {
		if w.plan.windows.kind != countedWindows { // which are complete with the record in hand
			w.op.time.putOutAt(outputTime{r.window.MaxTimestamp(), true})
		}
		if t.revision = r.revision; r.revision != nil {
			w.beginRevision(r.window)
		}
		_, err := w.op.unit(func() error {
			w.out.begin()
			if r.revision != nil {
				w.op.count(countRevised)
			}
			return w.out.take(w.finish(key, r.window, r.value, w.out))
		}, func() (string, string, letter) { return "window", "the window " + r.window.String(), w.letterOf(r) })
		if w.out.err = nil; err != nil {
			return err
		}
	}
	return nil
}

// beginRevision marks what the timer or record in hand emits as a revision, and reports the first one.
func (w *windowing[K, T, V, OUT]) beginRevision(window TimeWindow) {
	op := w.op
	if t := op.task; t.firing != nil {
		t.revising[t.record] = true
	}
	if !op.rt.Noticed(op.uid, "revised") {
		op.rt.Notice(op.uid, "revised", fmt.Sprintf("records came after the clock had closed the window %s of the key %s, so its whole result was emitted again. "+
			"Sinks and functions after it see both results, and later windows and joins count the revision as late. For one result of each window, use strict time (pipeline.strict-time)",
			window, slot.ShownValue(op.shownKey(op.key))))
	}
}

// letterOf is the dead letter of a result.
func (w *windowing[K, T, V, OUT]) letterOf(r windowResult[V]) letter {
	l := letter{"window": r.window}
	list, folded := any(r.value).([]byte)
	switch f := w.op.folding; {
	case f != nil && folded:
		l["accumulators"] = typedValues(f.typ, list)
	case w.op.hasState(elementsState):
		l["values"] = w.op.inLetter(elementsState, r.value)
	default:
		l["result"] = r.value
	}
	return l
}

// OnTimer implements TimerFunction.
func (w *windowing[K, T, V, OUT]) OnTimer(timer Timer, key K, _ Collector[OUT]) (err error) {
	w.open.results = w.open.results[:0]
	switch {
	case timer.Name == earlyTimers:
		err = w.kind.soFar()
	case strings.HasPrefix(timer.Name, revisionTimers):
		err = w.kind.revised(timer.Name[len(revisionTimers):])
	case timer.TimeDomain == ProcessingTime:
		err = w.kind.over(timer.Timestamp-1, false)
	default:
		err = w.kind.over(timer.Timestamp, timer.TimeDomain == dataTime)
	}
	if err != nil {
		return err
	}
	return w.putOut(key)
}
