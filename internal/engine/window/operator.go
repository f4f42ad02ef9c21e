package window

import (
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// operator is the function after all windows: T are the values, V what a window makes of them, and OUT what is put out.
type operator[K, T, V, OUT any] struct {
	plan     Plan
	selector func(T) K
	// begin makes what belongs to one attempt: what is kept of the values, and what emits a result. function is the program's, if it
	// is called with results, and may have Open and Close.
	begin func() (c Contents[T, V], finish Finisher[K, V, OUT], function any)

	finish   Finisher[K, V, OUT]
	function any
	out      *chain.Collector[OUT]
	op       *chain.Operator
	open     *openWindows[T, V]
	kind     windowsOf[T]
	late     *chain.SideCollector[T]
}

// Finisher emits the result of a window.
type Finisher[K, V, OUT any] func(key K, w Window, value V, out *chain.Collector[OUT]) error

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

// Open declares the states.
func (w *operator[K, T, V, OUT]) Open(op *chain.Operator) (err error) {
	var kept Contents[T, V]
	w.op = op
	if kept, w.finish, w.function = w.begin(); w.function != nil {
		if err := op.OpenFunction(w.function); err != nil {
			return err
		}
	}
	if w.plan.Late != nil {
		if w.late, err = chain.OpenSideOutput[T](op, *w.plan.Late); err != nil {
			return err
		}
	}
	if w.open, err = openWindowsOf(op, &w.plan, kept); err != nil {
		return err
	}
	switch a := w.plan.Assigner; a.kind {
	case byCount:
		w.kind = newCountedBlocks(w.open, a)
	case bySession:
		w.kind = &sessionWindows[T, V]{openWindows: w.open, gap: a.size.Milliseconds()}
	default:
		var aligned *Aligned
		if aligned, err = a.aligned(); err == nil {
			w.kind = &slicedWindows[T, V]{openWindows: w.open, windows: aligned}
		}
	}
	return err
}

// Close closes the program's function.
func (w *operator[K, T, V, OUT]) Close() error { return chain.CloseFunction(w.function) }

// take is called with each value.
func (w *operator[K, T, V, OUT]) take(v T) error {
	if c := w.op.TakeCombined(); c != nil {
		return w.takeCombined(v, c)
	}
	_, err := w.takeValue(v)
	return err
}

func (w *operator[K, T, V, OUT]) takeValue(v T) (inTime bool, err error) {
	if w.op.Task.IsRevision() {
		return false, w.takeLate(v)
	}
	switch inTime, err = w.kind.take(v); {
	case err != nil:
	case !inTime:
		err = w.takeLate(v)
	case len(w.open.results) > 0:
		err = w.putOut(w.selector(v))
	}
	return inTime, err
}

func (w *operator[K, T, V, OUT]) takeLate(v T) error {
	if w.late == nil {
		chain.Late(w.op, "", ElementsState, v)
		return nil
	}
	chain.Late(w.op, *w.plan.Late, ElementsState, v)
	w.late.Collect(v)
	return nil
}

// putOut emits the results that there are. Each fails on its own.
func (w *operator[K, T, V, OUT]) putOut(key K) error {
	t := w.op.Task
	outer, outerAt := t.Revision, t.OutputAt
	defer func() { t.Revision, t.OutputAt = outer, outerAt }()
	for _, r := range w.open.results {
		if w.plan.Assigner.kind != byCount { // which are complete with the record in hand
			w.op.Time.PutOutAt(chain.OutputTime{Ms: r.window.MaxTime(), Set: true})
		}
		if t.Revision = r.revision; r.revision != nil {
			w.beginRevision(r.window)
		}
		_, err := w.op.RunUnit(func() error {
			w.out.Begin()
			if r.revision != nil {
				w.op.Count(chain.CountRevised)
			}
			return w.out.Take(w.finish(key, r.window, r.value, w.out))
		}, func() (string, string, chain.Letter) {
			return "window", "the window " + r.window.String(), w.letterOf(r)
		})
		if w.out.Err = nil; err != nil {
			return err
		}
	}
	return nil
}

// beginRevision marks what the timer or current record emits as a revision, and reports the first one.
func (w *operator[K, T, V, OUT]) beginRevision(window Window) {
	op := w.op
	if t := op.Task; t.Firing != nil {
		t.Revising[t.Record] = true
	}
	if !op.Runtime.Noticed(op.UID, "revised") {
		op.Runtime.Notice(op.UID, "revised", fmt.Sprintf("records came after the clock had closed the window %s of the key %s, so its whole result was emitted again. "+
			"Sinks and functions after it see both results, and later windows and joins count the revision as late. For one result of each window, use strict time (pipeline.strict-time)",
			window, slot.ShownValue(op.ShownKey(op.Key))))
	}
}

// letterOf returns the dead letter of a result.
func (w *operator[K, T, V, OUT]) letterOf(r windowResult[V]) chain.Letter {
	l := chain.Letter{"window": r.window}
	list, folded := any(r.value).([]byte)
	switch f := w.open.deferred; {
	case f != nil && folded:
		l["accumulators"] = f.Accumulators(list)
	case w.op.HasState(ElementsState):
		l["values"] = w.op.InLetter(ElementsState, r.value)
	default:
		l["result"] = r.value
	}
	return l
}

// OnTimer handles a timer of the current key.
func (w *operator[K, T, V, OUT]) OnTimer(timer chain.Timer, key K, _ *chain.Collector[OUT]) (err error) {
	w.open.results = w.open.results[:0]
	switch {
	case timer.Name == earlyTimers:
		err = w.kind.soFar()
	case strings.HasPrefix(timer.Name, revisionTimers):
		err = w.kind.revised(timer.Name[len(revisionTimers):])
	case timer.TimeDomain == slot.ProcessingTime:
		err = w.kind.over(timer.Timestamp-1, false)
	default:
		err = w.kind.over(timer.Timestamp, timer.TimeDomain == slot.DataTime)
	}
	if err != nil {
		return err
	}
	return w.putOut(key)
}
