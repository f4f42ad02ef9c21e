package window

import (
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// `operator` implements every kind of window. T is the value type, V is the type of a window's result, and OUT is the output type.
type operator[K, T, V, OUT any] struct {
	plan     Plan
	selector func(T) K
	// `begin` creates the components that belong to one attempt: the contents, which store the values, and the finisher, which
	// emits a result. The result `function` is the program's window function, if there is one. That function may have Open and
	// Close.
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

// windowsOf holds the behaviour that differs between sliced, session and count windows. Their results go to openWindows.
type windowsOf[T any] interface {
	// `take` adds a value. It returns false if the value is late.
	take(v T) (inTime bool, err error)
	// `over` emits the windows that are complete at the given ms, and drops the parts that are not needed any more. If byData is
	// set, `over` only drops parts.
	over(at int64, byData bool) error
	// `revised` emits the pending revision that a timer names.
	revised(window string) error
	// soFar emits early results of the open windows that have changed. `window` is the rest of the timer's name after earlyTimers.
	soFar(window string) error
}

// eventWindows are event-time windows, which also accept provisional values.
type eventWindows interface {
	// `skips` reports whether the given time falls into a gap between two windows.
	skips(at int64) bool
	// `admits` reports whether a value with this timestamp belongs to a window that has not expired.
	admits(at int64) bool
	// hasInputs reports whether the given timestamp has provisional inputs. The result is passed to inputsChanged. Windows that do
	// not need this information return false.
	hasInputs(at int64) (bool, error)
	// inputsChanged updates the results for a timestamp whose provisional inputs have changed. `had` is set if that timestamp had
	// provisional inputs before.
	inputsChanged(at int64, had bool) error
	// `fold` adds a provisional input to the accumulators permanently. This changes no result.
	fold(in provisional.Input) error
}

// Open declares the states.
func (w *operator[K, T, V, OUT]) Open(op *chain.Operator) (err error) {
	var kept Contents[T, V]
	w.op = op
	kept, w.finish, w.function = w.begin()
	if w.function != nil {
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
			sliced := &slicedWindows[T, V]{openWindows: w.open, windows: aligned}
			sliced.openHeldSlices()
			w.kind = sliced
		}
	}
	return err
}

// Close closes the program's function.
func (w *operator[K, T, V, OUT]) Close() error { return chain.CloseFunction(w.function) }

// `take` is called with each value.
func (w *operator[K, T, V, OUT]) take(v T) error {
	if c := w.op.TakeCombined(); c != nil {
		return w.takeCombined(v, c)
	}
	_, err := w.takeValue(v)
	return err
}

func (w *operator[K, T, V, OUT]) takeValue(v T) (inTime bool, err error) {
	w.open.results = w.open.results[:0]
	w.open.stamps.Begin()
	if label := w.op.Task.Label(); label != nil {
		inTime, err = w.takeLabeled(v, label)
	} else {
		inTime, err = w.kind.take(v)
	}
	switch {
	case err != nil:
	case !inTime:
		err = w.takeLate(v)
	case len(w.open.results) > 0:
		err = w.putOut(w.selector(v))
	}
	return inTime, err
}

// takeLabeled handles a value that derives from a provisional or revised result.
func (w *operator[K, T, V, OUT]) takeLabeled(v T, label *slot.Label) (inTime bool, err error) {
	at := w.open.time.Timestamp()
	switch kind, timed := w.kind.(eventWindows); {
	case !timed || w.open.processing: // each new result counts
		if label.Revision && label.Stamp == nil {
			return false, nil
		}
	case label.Stamp != nil && kind.admits(at):
		return w.takeProvisional(kind, v, at)
	case label.Revision && !kind.skips(at):
		return false, nil
	}
	return w.kind.take(v)
}

// takeProvisional stores a provisional value separately, replacing its earlier versions. A value that cannot be stored is treated
// as final.
func (w *operator[K, T, V, OUT]) takeProvisional(kind eventWindows, v T, at int64) (inTime bool, err error) {
	o := w.open
	had, err := kind.hasInputs(at)
	if err != nil {
		return true, err
	}
	a, err := o.inputs.Admit(at)
	if err != nil || a.Outdated || a.Late {
		return !a.Late, err
	}
	if !a.Provisional {
		return w.kind.take(v)
	}
	data, err := o.contents.SetAside(v)
	if err != nil {
		return true, err
	}
	kept, err := o.inputs.Keep(&a, data)
	if err == nil && (kept || len(a.Replaced) > 0) {
		err = kind.inputsChanged(at, had)
	}
	if err != nil || kept {
		return true, err
	}
	return w.kind.take(v)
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

// putOut emits the queued results, and then the withdrawals. Each result is a unit that can fail separately.
func (w *operator[K, T, V, OUT]) putOut(key K) error {
	t := w.op.Task
	outer, outerAt := t.Revision, t.OutputAt
	defer func() { t.Revision, t.OutputAt = outer, outerAt }()
	for _, r := range w.open.results {
		if w.plan.Assigner.kind != byCount { // count windows are completed by the current record
			w.op.Time.PutOutAt(chain.OutputTime{Ms: r.window.MaxTime(), Set: true, Label: w.labelOf(r.window, r.occasion)})
		}
		t.Revision = r.revision
		revised := r.revision != nil && !r.optional
		if revised {
			w.noticeRevision(r.window)
		}
		_, err := w.op.RunUnit(func() error {
			w.out.Begin()
			if revised {
				w.op.Count(chain.CountRevised)
			}
			return w.out.Take(w.finish(key, r.window, r.value, w.out))
		}, func() (string, string, chain.Letter) {
			return "window", "the window " + r.window.String(), w.letterOf(r)
		})
		w.out.Err = nil
		if err != nil {
			return err
		}
	}
	return w.open.stamps.End()
}

// labelOf returns the label of a result.
func (w *operator[K, T, V, OUT]) labelOf(window Window, why occasion) *slot.Label {
	at, stamps := window.MaxTime(), w.open.stamps
	revision := why.revision != nil
	switch {
	case (revision || why.early || stamps.MayChange(at)) && stamps.CanStamp(at):
		return stamps.Label(originOf(window), revision, why.early || at <= w.open.time.DataTime())
	case !revision:
		return slot.Plain
	case why.optional && (w.open.processing || stamps.Stamps() || !w.op.Runtime.Withdraws()):
		return slot.Plain // it cannot be withdrawn, and would be lost if it counted as late
	}
	return slot.Revised
}

// noticeRevision tells the user about the first revision.
func (w *operator[K, T, V, OUT]) noticeRevision(window Window) {
	op := w.op
	if op.Runtime.Noticed(op.UID, "revised") {
		return
	}
	effect := "Later windows, joins and upsert tables replace the earlier result. Kafka, printed output and keyed functions see both, unless final() comes before them"
	if !op.Runtime.Withdraws() {
		effect = "Sinks and functions after it see both results, and later windows and joins count the revision as late. Results are withdrawn once the client and all nodes have release 0.3.0"
	}
	op.Runtime.Notice(op.UID, "revised", fmt.Sprintf("the input of the window %s of the key %s changed after the window had closed, so its whole result was emitted again. %s",
		window, slot.ShownValue(op.ShownKey(op.Key)), effect))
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
	w.open.stamps.Begin()
	if w.open.inputs.Exist() {
		if err := w.settleInputs(timer); err != nil || provisional.IsInputTimer(timer) {
			return err
		}
	}
	switch {
	case strings.HasPrefix(timer.Name, earlyTimers):
		err = w.kind.soFar(timer.Name[len(earlyTimers):])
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

// settleInputs removes the provisional inputs that a timer withdraws, or folds in the inputs that are final by now.
func (w *operator[K, T, V, OUT]) settleInputs(timer chain.Timer) error {
	kind, inputs := w.kind.(eventWindows), w.open.inputs
	withdrawn, final, err := inputs.OnTimer(timer)
	if err != nil {
		return err
	}
	if len(withdrawn) > 0 {
		return kind.inputsChanged(withdrawn[0].Time, true)
	}
	for _, in := range final {
		if err := kind.fold(in); err != nil {
			return err
		}
	}
	if len(final) > 0 && w.open.deferred != nil {
		return w.open.deferred.Flush()
	}
	return nil
}
