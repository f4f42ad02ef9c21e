package window

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/stamp"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// keyWindows is what all kinds of windows share: the stored parts of the current key, its provisional inputs, and the results of the
// current record or timer.
type keyWindows[T, V any] struct {
	StoredParts
	contents Contents[T, V]
	// deferred is the same object as `contents` if the contents defer adding values, and otherwise nil.
	deferred DeferredContents
	// typ is the type of the accumulators.
	typ      string
	lifetime *provisional.Lifetime
	inputs   *provisional.Inputs
	results  *provisional.Results
	// reports are emitted once the kind has saved its state.
	reports []report[V]
	// combined describes the current record if that record stands for several values, and is nil otherwise.
	combined *chain.Combined
	// acc and pair are reusable buffers.
	acc  []byte
	pair [2]Part
}

// A Pane is one result of a window.
type Pane struct {
	Window
	// Revision is nil for a first result.
	Revision *Revision
}

// Revision marks a result that may take the place of earlier results of the same window.
type Revision struct {
	// Replaces lists the sessions, emitted earlier, that have become part of a revised session.
	Replaces []Window
}

// A report says that a window has a value, and why.
type report[V any] struct {
	pane   Pane
	reason provisional.Reason
	value  V
}

// originOf returns the place that distinguishes a window's results from the results of the key's other windows.
func originOf(w Window) stamp.Place { return stamp.Place{w.Start, w.End} }

// windowsState is the name prefix of the state that holds a key's windows. The rest of the name is the accumulator type. Changing
// the type therefore creates a different state, and nodes do not drop the old state without permission.
const windowsState = "windows-"

func openKeyWindows[T, V any](op *chain.Operator, a Assigner, contents Contents[T, V]) (_ *keyWindows[T, V], err error) {
	k := &keyWindows[T, V]{StoredParts: StoredParts{Op: op}, contents: contents, results: provisional.OpenResults(op), inputs: &provisional.Inputs{}}
	if k.typ, err = contents.Open(op); err != nil {
		return nil, err
	}
	k.Format = formatOf(a.kind, k.typ)
	name := windowsState + strings.ReplaceAll(k.typ, ":", "-")
	if k.Index, err = op.Declare(&holdfastv1.StateDescriptor{Name: name, Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "bytes"}, nil); err != nil {
		return nil, err
	}
	k.deferred, _ = contents.(DeferredContents)
	if k.deferred != nil {
		k.deferred.Bind(k.StoredParts)
	}
	if a.kind != byCount && !a.processing {
		k.inputs, err = provisional.OpenInputs(op)
	}
	k.lifetime = provisional.OpenLifetime(op, k.inputs)
	return k, err
}

// addTo adds a value to a part. The part's accumulator is valid until the next call, so save it before that.
func (k *keyWindows[T, V]) addTo(p *Part, v T, place int64) (err error) {
	k.acc, err = k.accumulate(k.acc[:0], p.Acc, v, place)
	p.Acc = k.acc
	return err
}

// foldInto adds a provisional input to a part, once the input is final.
func (k *keyWindows[T, V]) foldInto(p *Part, in provisional.Input) (err error) {
	p.Acc, err = k.contents.Include(nil, p.Acc, in)
	return err
}

// scheduleEarly makes the next early results, if there are any, include a part.
func (k *keyWindows[T, V]) scheduleEarly(p *Part) error {
	if !k.lifetime.HasEarlyResults() || p.unreported {
		return nil
	}
	p.unreported = true
	return k.setEarlyTimer()
}

func (k *keyWindows[T, V]) setEarlyTimer() error {
	timer, err := k.lifetime.NextEarly()
	if err != nil {
		return err
	}
	return timer.Set(k.Op)
}

// withdraw reports that the results which a window has emitted so far no longer hold.
func (k *keyWindows[T, V]) withdraw(w Window) { k.results.Withdraw(originOf(w), w.MaxTime()) }

// report reports the result of a time window, unless the window is empty. The result covers the provisional inputs of the window, and
// those of the given parts that start in it.
func (k *keyWindows[T, V]) report(parts []Part, pane Pane, reason provisional.Reason) error {
	parts = within(parts, pane.Window)
	inputs, err := k.inputs.Between(pane.Start, pane.MaxTime())
	if err != nil || len(parts)+len(inputs) == 0 {
		return err
	}
	return k.compute(pane, reason, parts, inputs, pane.Window)
}

// replace withdraws a window's earlier results, and reports its new result as a revision.
func (k *keyWindows[T, V]) replace(parts []Part, w Window, reason provisional.Reason) error {
	k.withdraw(w)
	return k.report(parts, Pane{w, &Revision{}}, reason)
}

// compute works out a result from the values at the given positions, and adds it to the reports. If the computation fails, only this
// result fails.
func (k *keyWindows[T, V]) compute(pane Pane, reason provisional.Reason, parts []Part, inputs []provisional.Input, positions Window) error {
	if f := k.deferred; f != nil { // a value that cannot be added fails as its own record
		if err := f.Settle(); err != nil {
			return err
		}
	}
	if !k.Op.HasUnits() {
		v, err := k.contents.Result(parts, inputs, positions.Start, positions.End)
		if err == nil {
			k.reports = append(k.reports, report[V]{pane, reason, v})
		}
		return err
	}
	var v V
	done, err := k.Op.RunUnit(func() (err error) {
		v, err = k.contents.Result(parts, inputs, positions.Start, positions.End)
		return err
	}, func() (string, string, chain.Letter) {
		var accumulators []any
		for _, p := range parts {
			accumulators = append(accumulators, chain.TypedValue(k.typ, p.Acc))
		}
		return "window", "the window " + pane.String(), chain.Letter{"window": pane.Window, "accumulators": accumulators}
	})
	if done && err == nil {
		k.reports = append(k.reports, report[V]{pane, reason, v})
	}
	return err
}

// within returns the parts that begin in window w.
func within(parts []Part, w Window) []Part {
	from := 0
	for from < len(parts) && parts[from].Start < w.Start {
		from++
	}
	to := from
	for to < len(parts) && parts[to].Start < w.End {
		to++
	}
	return parts[from:to]
}
