package window

import (
	"math"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/stamp"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// openWindows manages the open windows of the current key: their state, their timers, and the results of the current call.
type openWindows[T, V any] struct {
	StoredParts
	contents Contents[T, V]
	// `deferred` is the same object as `contents` if the contents defer adding values. Otherwise `deferred` is nil.
	deferred DeferredContents
	// typ is the type of the accumulators.
	typ        string
	time       *chain.TimerService
	early      *chain.TimerService
	processing bool
	// `revises` is set if closed windows are kept until data time has passed the windows' ends.
	revises  bool
	lateness int64
	// `grace` is the extra time, 0 or 1 ms, by which data time must pass a window. The grace is 1 for sessions, because a value
	// right after a session's last ms still joins the session.
	grace int64
	// closedThrough is the last ms of the newest window that an earlier version of the program has discarded.
	closedThrough int64
	every         int64 // ms between early results, or 0 if there are none
	results       []windowResult[V]
	// `inputs` holds the provisional values of the windows, and `stamps` withdraws the windows' results.
	inputs *provisional.Inputs
	stamps *provisional.Results
	// `combined` describes the current record if that record stands for several values, and is nil otherwise.
	combined *chain.Combined
	// `acc` and `pair` are reusable buffers.
	acc  []byte
	pair [2]Part
}

// windowResult is the result of one window.
type windowResult[V any] struct {
	window Window
	value  V
	occasion
}

// An `occasion` says why a window emits a result.
type occasion struct {
	// `revision` is nil for a first result.
	revision *Revision
	// `early` is set for an early result. `optional` is set for a revision that the window emits only because of allowed lateness
	// or early results.
	early, optional bool
}

var firstResult occasion

// originOf returns the place that distinguishes a window's results from the results of the key's other windows.
func originOf(w Window) stamp.Place { return stamp.Place{w.Start, w.End} }

// windowsState is the name prefix of the state that holds a key's windows. The rest of the name is the accumulator type. Changing
// the type therefore creates a different state, and nodes do not drop the old state without permission.
const windowsState = "windows-"

// Prefixes of timer names. revisionTimers is followed by the start of the window, unless the window is a session. earlyTimers is
// followed by a colon and the start of the window if only the window's provisional inputs have changed.
const earlyTimers, revisionTimers = "early", "revise:"

// mostClosedParts limits how many parts of closed windows a key keeps for revisions, because each new value copies all parts of the
// value's key. Above the limit, the operator asks the host to advance data time, so that old parts can be dropped.
const mostClosedParts = 1024

func openWindowsOf[T, V any](op *chain.Operator, plan *Plan, kept Contents[T, V]) (*openWindows[T, V], error) {
	o := &openWindows[T, V]{
		StoredParts: StoredParts{Op: op}, contents: kept, time: op.Timers(), processing: plan.Assigner.processing,
		lateness: plan.Lateness.Milliseconds(), every: plan.Early.Milliseconds(),
	}
	o.early, o.revises, o.closedThrough = o.time.Named(earlyTimers), !o.processing, math.MinInt64
	o.Op.BuiltIn = true
	if o.Op.Runtime != nil {
		o.closedThrough = o.Op.Runtime.ClosedThrough(o.Op.UID)
		// In a job from release 0.2.0, windows with a late output were discarded by the watermark. Their revisions would contain
		// only the new records.
		o.revises = o.revises && (plan.Late == nil || o.Op.Runtime.Withdraws())
	}
	if op.Runtime != nil && op.Runtime.Withdraws() && op.OwnLag() > o.lateness {
		o.grace = 1
	}
	typ, err := kept.Open(op)
	o.typ = typ
	if err != nil {
		return nil, err
	}
	o.Format = formatOf(plan.Assigner.kind, typ)
	o.Index, err = o.Op.Declare(&holdfastv1.StateDescriptor{Name: windowsState + strings.ReplaceAll(typ, ":", "-"), Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "bytes"}, nil)
	o.deferred, _ = kept.(DeferredContents)
	if o.deferred != nil {
		o.deferred.Bind(o.StoredParts)
	}
	if err != nil {
		return nil, err
	}
	o.stamps, o.inputs = provisional.OpenResults(op), &provisional.Inputs{}
	if plan.Assigner.kind != byCount && !o.processing {
		o.inputs, err = provisional.OpenInputs(op)
	}
	return o, err
}

// `at` returns the time that assigns the current value to its windows. `reached` returns the newest millisecond that has fully
// passed.
func (o *openWindows[T, V]) at() int64 {
	if o.processing {
		return o.time.CurrentProcessingTime()
	}
	return o.time.Timestamp()
}

func (o *openWindows[T, V]) reached() int64 {
	if o.processing {
		return o.time.CurrentProcessingTime() - 1
	}
	return o.time.CurrentWatermark()
}

// `horizon` returns the current time against which windows expire.
func (o *openWindows[T, V]) horizon() int64 {
	if !o.revises {
		return o.reached()
	}
	data := o.time.DataTime()
	if data == chain.BeginOfTime || data == chain.EndOfTime {
		return data
	}
	return data - o.grace
}

// givenUp reports whether a window has expired by the given time, which makes the window's records late. That time must not be
// after the horizon.
func (o *openWindows[T, V]) givenUp(w Window, at int64) bool {
	return w.GivenUp(at, o.lateness) || w.MaxTime() <= o.closedThrough
}

// `expiry` returns the time at which a window is discarded.
func (o *openWindows[T, V]) expiry(w Window) int64 {
	return Later(w.MaxTime(), o.lateness)
}

// `revise` schedules a closed window to be emitted again at the end of the batch.
func (o *openWindows[T, V]) revise(window string) error {
	return o.Op.Time.Set(slot.DataTime, slot.Earliest, revisionTimers+window, true)
}

// keepUntil sets a timer for when data time reaches the expiry of a closed window.
func (o *openWindows[T, V]) keepUntil(expiry int64) error {
	return o.time.Set(slot.DataTime, Later(expiry, o.grace), true)
}

// closedParts are the parts of a key that are kept only for revisions.
type closedParts struct {
	parts, bytes int
	// `first` is the earliest expiry of those parts.
	first int64
}

// `add` counts a slice or a session with its parts.
func (c *closedParts) add(parts []Part, expiry int64) {
	if c.parts == 0 || expiry < c.first {
		c.first = expiry
	}
	c.parts++
	for _, p := range parts {
		c.bytes += len(p.Acc)
	}
}

// `keep` sets the timer that discards the first closed part. If there are too many closed parts, it asks the host to advance data
// time.
func (o *openWindows[T, V]) keep(closed closedParts) error {
	if closed.parts == 0 {
		return nil
	}
	if closed.parts > mostClosedParts || o.Op.Runtime.CheckValueBytes(2*closed.bytes) != nil {
		o.Op.Runtime.StateNearLimit()
	}
	return o.keepUntil(closed.first)
}

// `add` adds the value v to part p.
func (o *openWindows[T, V]) add(p *Part, v T, place int64) (err error) {
	o.acc, err = o.accumulate(o.acc[:0], p.Acc, v, place)
	p.Acc = o.acc
	return err
}

// `include` adds a provisional input to a part, once the input is final.
func (o *openWindows[T, V]) include(p *Part, in provisional.Input) (err error) {
	p.Acc, err = o.contents.Include(nil, p.Acc, in)
	return err
}

// `complete` emits the result of a time window, unless the window is empty. `parts` holds the window's stored parts.
func (o *openWindows[T, V]) complete(w Window, parts []Part, why occasion) error {
	inputs, err := o.inputs.Between(w.Start, w.MaxTime())
	if err != nil || len(parts)+len(inputs) == 0 {
		return err
	}
	return o.give(w, parts, inputs, w.Start, w.End, why)
}

// `withdraw` retracts the results that a window has emitted so far.
func (o *openWindows[T, V]) withdraw(w Window) { o.stamps.Withdraw(originOf(w), w.MaxTime()) }

// `give` computes the result of a window, and queues the result for output. If the computation fails, only this result fails.
func (o *openWindows[T, V]) give(w Window, parts []Part, inputs []provisional.Input, from, to int64, why occasion) error {
	if f := o.deferred; f != nil { // a value that cannot be added fails as its own record
		if err := f.Settle(); err != nil {
			return err
		}
	}
	if !o.Op.HasUnits() {
		v, err := o.contents.Result(parts, inputs, from, to)
		if err == nil {
			o.results = append(o.results, windowResult[V]{w, v, why})
		}
		return err
	}
	var v V
	done, err := o.Op.RunUnit(func() (err error) {
		v, err = o.contents.Result(parts, inputs, from, to)
		return err
	}, func() (string, string, chain.Letter) {
		var accumulators []any
		for _, p := range parts {
			accumulators = append(accumulators, chain.TypedValue(o.typ, p.Acc))
		}
		return "window", "the window " + w.String(), chain.Letter{"window": w, "accumulators": accumulators}
	})
	if done && err == nil {
		o.results = append(o.results, windowResult[V]{w, v, why})
	}
	return err
}

// `wake` sets a timer that fires once the millisecond `over` has passed.
func (o *openWindows[T, V]) wake(over int64) error {
	if o.processing {
		return o.time.RegisterProcessingTimeTimer(over + 1)
	}
	return o.time.RegisterEventTimeTimer(over)
}

// `change` marks a part as changed, so that the next early results include the part.
func (o *openWindows[T, V]) change(parts []Part, i int) error {
	if o.every == 0 || parts[i].changed {
		return nil
	}
	parts[i].changed = true
	return o.earlyAt(o.early)
}

// inputsPerSecond is a threshold on a key's provisional inputs. Once a key has this many, its early results are at least one second
// apart.
const inputsPerSecond = 20_000

// earlyInterval returns the interval between a key's early results, in ms. Each result reads all provisional inputs, so the
// interval grows with the number of inputs. The interval grows by doubling, which keeps the number of timers low.
func earlyInterval(every int64, inputs int) int64 {
	for every < int64(inputs/inputsPerSecond)*1000 {
		every *= 2
	}
	return every
}

// earlyAt sets a timer for the next early results.
func (o *openWindows[T, V]) earlyAt(timers *chain.TimerService) error {
	inputs, err := o.inputs.Count()
	if err != nil {
		return err
	}
	now, every := o.time.CurrentProcessingTime(), earlyInterval(o.every, inputs)
	return timers.RegisterProcessingTimeTimer(now - now%every + every)
}
