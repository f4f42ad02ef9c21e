package provisional

import (
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// Phase is the stage that a window has reached. Windows pass through the phases in order, and may skip some.
type Phase uint8

// The phases of a window.
const (
	// Open windows have not been reached by the watermark. They emit only early results.
	Open Phase = iota
	// InLateness windows have emitted their result, and emit another for each new value.
	InLateness
	// Closed windows have been passed by the watermark, but not by data time. A new value causes a revision at the end of the batch.
	Closed
	// Expired windows are discarded, and their records are late.
	Expired
)

// Lifetime says in which phase the windows of an operator are, and sets the timers of the current key. A window is given by its last
// millisecond.
type Lifetime struct {
	op         *chain.Operator
	inputs     *Inputs
	processing bool
	lateness   int64
	// grace is the extra time, 0 or 1 ms, by which data time must pass a window. It is 1 for sessions, because a value right after a
	// session's last ms still joins the session.
	grace int64
	// discardedThrough is the last ms of the newest window that an earlier version of the program has discarded.
	discardedThrough int64
	// earlyEvery is the time between early results, or 0 if there are none.
	earlyEvery int64
}

// RemembersSessions reports whether a record that belongs to an expired session is late. In strict time it begins a new session, as in
// Flink.
func (l *Lifetime) RemembersSessions() bool {
	rt := l.op.Runtime
	return rt != nil && !l.processing && !rt.StrictTime()
}

// OpenLifetime returns the Lifetime of the windows that the operator's definition describes.
func OpenLifetime(op *chain.Operator, inputs *Inputs) *Lifetime {
	d := op.Node.Definition()
	l := &Lifetime{
		op: op, inputs: inputs, processing: d.GetWindows().GetProcessingTime(),
		lateness: int64(d.GetAllowedLatenessMs()), earlyEvery: int64(d.GetEarlyResultsMs()),
	}
	l.grace = max(op.Node.Flow.OwnLag-l.lateness, 0)
	if op.Runtime != nil {
		l.discardedThrough = op.Runtime.ClosedThrough(op.UID)
	}
	return l
}

// InProcessingTime reports whether the windows follow the clock.
func (l *Lifetime) InProcessingTime() bool { return l.processing }

// HasLateness reports whether the program allows lateness.
func (l *Lifetime) HasLateness() bool { return l.lateness > 0 }

// HasEarlyResults reports whether open windows emit results.
func (l *Lifetime) HasEarlyResults() bool { return l.earlyEvery > 0 }

// TimeOfValue returns the time that assigns the current value to its windows.
func (l *Lifetime) TimeOfValue() int64 {
	if l.processing {
		return l.op.Runtime.ProcessingTime()
	}
	return l.op.Task.Timestamp()
}

// Expiry returns the time at which a window leaves the phase InLateness by the watermark, and the phase Closed by data time.
func (l *Lifetime) Expiry(last int64) int64 { return later(last, l.lateness) }

// WasDiscarded reports whether an earlier version of the program has discarded a window, which must not be opened again.
func (l *Lifetime) WasDiscarded(last int64) bool { return last <= l.discardedThrough }

// A Moment is a reading of an operator's time.
type Moment struct {
	// Reached is the newest millisecond that has passed by the watermark, or by the clock for windows in processing time.
	Reached int64
	// Closes is set in a timer that emits the windows whose last millisecond is Reached.
	Closes bool
	// horizon is the time against which windows expire. It is never after Reached.
	horizon  int64
	lifetime *Lifetime
}

// Now returns the current moment.
func (l *Lifetime) Now() Moment {
	m := Moment{Reached: l.op.Time.Watermark, horizon: l.op.Time.DataTime, lifetime: l}
	if l.processing {
		m.Reached = l.op.Runtime.ProcessingTime() - 1
	}
	switch {
	case l.processing:
		m.horizon = m.Reached
	case m.horizon != chain.BeginOfTime && m.horizon != chain.EndOfTime:
		m.horizon -= l.grace
	}
	return m
}

// MomentOf returns the moment of a PhaseTimer. It may be earlier than Now, because the key's later timers have yet to fire.
func (l *Lifetime) MomentOf(t *Timer) Moment {
	m, at := l.Now(), t.Time
	if t.Domain == slot.ProcessingTime {
		at--
		m.horizon = at // the end of the input fires timers ahead of the clock
	}
	m.horizon = min(m.horizon, at)
	if t.Domain != slot.DataTime {
		m.Reached, m.Closes = at, true
	}
	return m
}

// Phase returns the phase of a window.
func (m Moment) Phase(last int64) Phase {
	switch expiry := m.lifetime.Expiry(last); {
	case m.Reached < last:
		return Open
	case m.Reached < expiry:
		return InLateness
	case m.horizon < expiry:
		return Closed
	}
	return Expired
}

// IsLate reports whether a window takes no more records.
func (m Moment) IsLate(last int64) bool {
	return m.Phase(last) == Expired || m.lifetime.WasDiscarded(last)
}

// PhaseEnd returns the millisecond with which a window that is Open or InLateness leaves its phase.
func (m Moment) PhaseEnd(last int64) int64 {
	if m.Reached < last {
		return last
	}
	return m.lifetime.Expiry(last)
}

// Watch sets the PhaseTimer for a window's next phase.
func (m Moment) Watch(last int64) error {
	if m.Phase(last) >= Closed {
		return m.lifetime.WakeAtExpiry(last)
	}
	return m.lifetime.WakeAfter(m.PhaseEnd(last))
}

// WakeAfter sets a PhaseTimer for when the given millisecond has been reached. That must not have happened yet, or windows that end
// with it would close twice.
func (l *Lifetime) WakeAfter(ms int64) error {
	if l.processing {
		return l.op.Time.Set(slot.ProcessingTime, ms+1, timerNames[PhaseTimer], true)
	}
	return l.op.Time.Set(slot.EventTime, ms, timerNames[PhaseTimer], true)
}

// WakeAtExpiry sets a PhaseTimer for when data time lets a window expire.
func (l *Lifetime) WakeAtExpiry(last int64) error {
	return l.op.Time.Set(slot.DataTime, later(l.Expiry(last), l.grace), timerNames[PhaseTimer], true)
}

// mostClosed limits how many closed windows or slices a key keeps for revisions, because each new value may copy all of them.
const mostClosed = 1024

// ClosedState measures what a key keeps only for revisions.
type ClosedState struct {
	count, bytes int
	// first is the last millisecond of the window that expires first.
	first int64
}

// Add counts a closed window, or a slice with its last window.
func (c *ClosedState) Add(last int64, bytes int) {
	if c.count == 0 || last < c.first {
		c.first = last
	}
	c.count++
	c.bytes += bytes
}

// Keep sets the timer that discards the first closed window. If the key keeps too much, Keep asks the host to advance data time.
func (l *Lifetime) Keep(closed ClosedState) error {
	if closed.count == 0 {
		return nil
	}
	if closed.count > mostClosed || l.op.Runtime.CheckPieced(2*closed.bytes) != nil {
		l.op.Runtime.StateNearLimit()
	}
	return l.WakeAtExpiry(closed.first)
}

// NextEarly returns the timer for the key's next early results.
func (l *Lifetime) NextEarly() (Timer, error) {
	inputs, err := l.inputs.count()
	now, every := l.op.Runtime.ProcessingTime(), earlyInterval(l.earlyEvery, inputs)
	return Timer{Kind: EarlyTimer, Domain: slot.ProcessingTime, Time: now - now%every + every}, err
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

// later returns the sum of a time and a duration, or the end of time if the sum overflows.
func later(at, duration int64) int64 { return min(at, math.MaxInt64-duration) + duration }
