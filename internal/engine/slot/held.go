package slot

import (
	"cmp"
	"math"
)

// A Holder keeps values in memory that it would otherwise put into keyed state. Most of those values are used up before the next cut, and
// so are never encoded. A Holder may keep working-copy entries, because it spills before any entry is evicted.
type Holder interface {
	// Spill moves all held values into state. It emits nothing, and fetches nothing.
	Spill() error
	// Bytes returns the size of the held values.
	Bytes() int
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
	return bytes <= min(holdBytes, a.memory.room/4) && a.checkpoints() && rt.Divides() && !a.reports.on && !a.memory.tight
}

// `spill` moves all held values into state.
func (a *attempt) spill() error {
	for _, h := range a.holders {
		a.userCode = true // a value may encode itself
		err := h.Spill()
		a.userCode = false
		if err = cmp.Or(a.stopped, err); err != nil {
			return userFailure(err)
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
