package slot

import (
	"cmp"
	"math"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A Holder keeps values in memory that it would otherwise put into keyed state. Most of those values are used up before the next cut, and
// so are never encoded. A Holder may keep working-copy entries, because it spills before any entry is evicted.
type Holder interface {
	// Spill moves all held values into state. It emits nothing, and fetches nothing.
	Spill() error
	// Bytes returns the size of the held values.
	Bytes() int
}

// A Packer is a Holder that can keep its values across a cut.
type Packer interface {
	// Pack stores a copy of the held values in a form that the next attempt reads, and reports whether it has. Otherwise they must spill.
	// It emits nothing, and fetches nothing.
	Pack() (packed bool, err error)
}

// Due describes held values that become due in event time, as timers do.
type Due interface {
	// Next returns the time of the earliest value, and false if there is none.
	Next() (time int64, found bool)
	// Release processes the earliest value, and may continue with later values up to the given time. It returns the time of the last one.
	Release(through int64) (last int64, err error)
}

// holdBytes limits the size of the values that one Holder keeps. It thereby limits the pause at a cut, which has to encode them.
const holdBytes = 24 << 20

// AddHolder registers a Holder. Call AddHolder while the task is being created.
func (rt *Runtime) AddHolder(h Holder) { rt.a.holders = append(rt.a.holders, h) }

// AddFlushedHolder registers a Holder whose values also spill at the start of each flush, so that queries see them as soon as other
// changes. That spill may come in the middle of a record, and must run no code of the program.
func (rt *Runtime) AddFlushedHolder(h Holder) {
	rt.AddHolder(h)
	rt.a.flusher.holders = append(rt.a.flusher.holders, h)
}

// MayHold reports whether a Holder may keep values of the given total size.
func (rt *Runtime) MayHold(bytes int) bool {
	a := rt.a
	return bytes <= min(holdBytes, a.memory.room/4) && a.checkpoints() && !a.reports.on && !a.memory.tight
}

// `spill` moves all held values into state.
func (a *attempt) spill() error { return a.eachHolder(Holder.Spill) }

// storeHeld makes the held values part of a checkpoint. A savepoint, and the checkpoint with which a job ends, have them in the form that
// all clients and tools read.
func (a *attempt) storeHeld(b *barrier) error {
	if b.endsJob() || b.GetKind() == holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT {
		return a.spill()
	}
	return a.eachHolder(func(h Holder) error {
		if p, ok := h.(Packer); ok {
			if packed, err := p.Pack(); packed || err != nil {
				return err
			}
		}
		return h.Spill()
	})
}

func (a *attempt) eachHolder(call func(Holder) error) error {
	for _, h := range a.holders {
		a.userCode = true // a value may encode itself
		err := call(h)
		a.userCode = false
		if err = cmp.Or(a.stopped, err); err != nil {
			return userFailure(err)
		}
	}
	return nil
}

// AddPreparation registers work on the restored state, which comes before the first record, timer and cut. `step` is called until it
// reports that nothing is left, and may keep no entry between its calls. Call AddPreparation while the task is being created.
func (rt *Runtime) AddPreparation(step func() (more bool, err error)) {
	rt.a.preparations = append(rt.a.preparations, step)
}

// `prepare` does the work that AddPreparation has registered.
func (a *attempt) prepare() error {
	for len(a.preparations) > 0 {
		a.userCode = true // a value may decode itself
		more, err := a.preparations[0]()
		a.userCode = false
		switch {
		case a.stopped != nil:
			return a.stopped
		case err != nil:
			return userFailure(err)
		case !more:
			a.preparations = a.preparations[1:]
		}
		a.pump()
		if err := a.evict(); err != nil {
			return err
		}
	}
	return nil
}

// `evict` shrinks the working copy to its limit. The caller must not hold any entry across the call.
func (a *attempt) evict() error {
	a.memory.held = 0
	for _, h := range a.holders {
		a.memory.held += h.Bytes()
	}
	a.memory.resize()
	if a.store.Full() || a.memory.account != nil && a.memory.held > a.memory.room/2 {
		if err := a.spill(); err != nil {
			return err
		}
		a.memory.held = 0
	}
	a.memory.shrink()
	return nil
}

// heldDue reports whether the watermark has reached a held value of the operator.
func (o *Timed) heldDue(domain Domain) bool {
	if o.Held == nil || domain != EventTime {
		return false
	}
	at, found := o.Held.Next()
	return found && at <= o.timers[EventTime].Reached()
}

// releaseHeld processes held values that are due before the next timer, and reports whether there were any. A timer precedes the held values
// of the same time, because it belongs to values that arrived earlier.
func (t *timing) releaseHeld(o *Timed) (released bool, _ error) {
	timers := o.timers[EventTime]
	through := timers.Reached()
	if next, found := timers.Peek(); found {
		through = max(next, math.MinInt64+1) - 1
	}
	if at, _ := o.Held.Next(); at > through {
		return false, nil
	}
	t.a.userCode = true
	last, err := o.Held.Release(through)
	t.a.userCode = false
	o.noteFired(last, EventTime)
	t.a.noteCancellation()
	if err = cmp.Or(t.a.stopped, err); err != nil {
		return true, userFailure(err)
	}
	return true, nil
}
