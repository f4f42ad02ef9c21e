package chain

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// Timing holds an operator's watermark and timers, if any, in one attempt.
type Timing struct {
	slot.Timed
	Op   *Operator
	Task *Task
	call func(Firing) error
	// `timer` holds the timer that is currently firing. `aside` takes its place while the operator works on held values.
	timer, aside workingcopy.Timer
	// Released is the record being processed, if that record had to wait for a timer. In the simple mode, it is the earliest such
	// record of a call.
	Released *WaitingRecord
	// feedsEventTime is set for a user function that is upstream of an event-time window or join.
	feedsEventTime bool
	// releasers holds one releaser for each input of the function.
	releasers [2]releaser
	// `found` holds the state entries of timers that were looked up but have not fired yet. `warm` is the number of those entries
	// that are in the CPU cache.
	found []workingcopy.Entry
	warm  int
	// setAtEnd counts the timers that each key has set since the final watermark.
	setAtEnd map[string]int
	// The following buffers are reused.
	keys          []byte
	ends          []int
	groups        []uint32
	entries, room []workingcopy.Entry
	warmed        uint32
}

var (
	errNoTimerService = errors.New("a function must get its TimerService in Open before it can set timers")
	errNoSecondInput  = errors.New("a stored record waits for a timer on a second keyed input, but the function does not have that input any more")
)

// AddTiming makes the attempt pass its watermarks to an operator.
func (b *Builder) AddTiming(op *Operator) *Timing {
	t := &Timing{Op: op, Task: b.Task, entries: []workingcopy.Entry{}}
	t.Timed = slot.Timed{Order: op.Node.Order, WaitsForTable: op.WaitsForTable, EndsWithWatermark: op.Node.hold() != nil, Held: op.Held, Lag: op.Lag}
	op.Time = t
	t.Definition = op.Node.Definition()
	t.OwnLag = op.Node.Flow.OwnLag
	b.Runtime.AddTimed(&t.Timed, op.UID)
	flow := &op.Node.Flow
	switch wait := flow.TimeWait(resultflow.Settings{StrictTime: b.Runtime.StrictTime()}); {
	case flow.WaitsForData:
		t.WaitForData(flow.WatermarkLag(), resultflow.Forever)
	case wait > 0 && !op.BuiltIn:
		t.WaitForData(flow.Lag, wait)
	}
	return t
}

// keepTime sets up the watermark and the timers of an operator, if the operator's function has asked for its TimerService. `call`
// handles a timer, and is nil if the operator's function has no OnTimer.
func (b *Builder) keepTime(op *Operator, n *Node, call func(Firing) error) error {
	if !op.Timed {
		return nil
	}
	t := b.AddTiming(op)
	t.call, op.Fires = call, call != nil
	if !op.Keyed || !op.Fires {
		return nil
	}
	if err := op.OpenWaiting(); err != nil {
		return err
	}
	t.LookUp, t.Fire = t.lookUp, t.fire
	t.feedsEventTime = !op.BuiltIn && op.graph.feedsEventTime(n)
	if s := b.Task.Scheduler; s != nil {
		s.AddTimers(t)
	}
	return t.UseTimers(op.UID)
}

// Set sets or deletes a timer of the current key.
func (t *Timing) Set(domain slot.Domain, time int64, name string, set bool) error {
	if t.Op.Current == nil {
		return errNoRecord
	}
	if err := t.Op.Runtime.Err(); err != nil {
		return err
	}
	if t.Watermark == EndOfTime && set && domain == slot.EventTime && !t.Op.BuiltIn && t.KeyWatermark() == EndOfTime && !t.maySetAtEnd() {
		return nil
	}
	timer := t.Op.Runtime.NewTimer(t.Op.Group(), time, t.Op.Key, name)
	if err := t.Op.Runtime.CheckTimer(timer); err != nil {
		return err
	}
	t.SetTimer(domain, timer, set)
	switch {
	case t.Op.Waiting == nil || domain != slot.EventTime:
		return nil
	case set:
		return t.Op.Waiting.AddTimer(time, name)
	}
	return t.Op.Waiting.RemoveTimer(time, name)
}

// mostTimersAtEnd is the maximum number of timers that a key may set after the final watermark. Such timers are due immediately, so
// without a limit, a timer that always sets another would keep the job from ending.
const mostTimersAtEnd = 1000

// maySetAtEnd counts a timer of the current key, and reports whether the key is still within mostTimersAtEnd.
func (t *Timing) maySetAtEnd() bool {
	if t.setAtEnd == nil {
		t.setAtEnd = map[string]int{}
	}
	t.setAtEnd[string(t.Op.Key)]++
	if t.setAtEnd[string(t.Op.Key)] <= mostTimersAtEnd {
		return true
	}
	t.Op.Runtime.Notice(t.Op.UID, "timers-at-end", fmt.Sprintf("the input has ended, and the timers of the key %s have set %d new ones since. Further timers are ignored, so that the job can end. "+
		"To end sooner, set no timer when the current watermark is the end of time", slot.ShownValue(t.Op.ShownKey(t.Op.Key)), mostTimersAtEnd))
	return false
}

// lookUp finds the entries of many timers, so that one Get can fetch the missing ones.
func (t *Timing) lookUp(timers []workingcopy.Timer) error {
	t.keys, t.ends, t.groups = t.keys[:0], t.ends[:0], t.groups[:0]
	for _, timer := range timers {
		t.keys = append(t.keys, timer.Key()...)
		t.ends = append(t.ends, len(t.keys))
		t.groups = append(t.groups, timer.Group)
	}
	groups := t.groups
	if !t.Op.Runtime.CoPartitioned() {
		groups = nil
	}
	width := len(t.Op.Tables)
	t.room = slices.Grow(t.room[:0], width*len(timers))[:width*len(timers)]
	for i, table := range t.Op.Tables {
		table.Entries(groups, t.keys, t.ends, t.room[i:], width)
	}
	t.found, t.warm = t.room, 0
	return nil
}

// findEntries finds the state entries of the key in t.keys. Usually lookUp has already found those entries, and they come next in
// t.found.
func (t *Timing) findEntries(group uint32) {
	width := len(t.Op.Tables)
	if width > 0 && len(t.found) > 0 {
		if t.warm == 0 {
			next := t.found[:min(warmValues*width, len(t.found))]
			t.warm, t.warmed = len(next), t.warmed+workingcopy.Warm(next)+workingcopy.WarmValues(next)
		}
		if !slices.ContainsFunc(t.found[:width], func(e workingcopy.Entry) bool { return !e.Is(group, t.keys) }) {
			t.entries, t.found, t.warm = append(t.entries[:0], t.found[:width]...), t.found[width:], t.warm-width
			return
		}
	}
	t.entries = t.entries[:0]
	for _, table := range t.Op.Tables {
		t.entries = append(t.entries, table.Entry(group, t.keys))
	}
}

// `fire` calls the operator's function for a timer, with the state of the timer's key.
func (t *Timing) fire(timer workingcopy.Timer, domain slot.Domain) error {
	op := t.Op
	t.keys = append(t.keys[:0], timer.Key()...)
	t.findEntries(timer.Group)
	for _, e := range t.entries {
		if !e.Loading() {
			continue
		}
		if err := op.Runtime.Fetch(); err != nil {
			return err
		}
	}
	t.timer, t.Task.Firing = timer, &t.timer
	defer func() { op.Current, t.Task.Firing = nil, nil }()
	f := FiringOf(timer, domain)
	if IsRelease(timer, domain) {
		return t.release()
	}
	if op.Waiting != nil && domain == slot.EventTime {
		t.useTimerKey()
		if err := op.Waiting.RemoveTimer(f.Timer.Timestamp, f.Timer.Name); err != nil { // even if the function fails
			return err
		}
	}
	if t.feedsEventTime && domain == slot.ProcessingTime {
		before := t.Task.Counts.emitted(op.Node)
		defer func() {
			if t.Task.Counts.emitted(op.Node) > before {
				t.NoticeClockStamp(f.Timer.Timestamp)
			}
		}()
	}
	return t.runUnit(func() error { return t.runFiring(f) }, func(e *slot.RecordError) *slot.RecordError { return f.Name(op, e) })
}

// runUnit runs `code` between two records, as a unit that may fail. `name` adds a description of the unit to a failure.
func (t *Timing) runUnit(code func() error, name func(*slot.RecordError) *slot.RecordError) error {
	g := t.Task.Guard
	if g == nil {
		if err := code(); err != nil {
			return name(t.Op.Runtime.RecordError(-1, t.Task.RunningOperator(), err, ""))
		}
		return nil
	}
	g.Begin()
	_, err := g.Unit(func() (*slot.RecordError, error) {
		failed, err := g.call(-1, code)
		if failed != nil {
			failed = name(failed)
		}
		return failed, err
	}, nil)
	if err != nil {
		return err
	}
	return t.Op.Runtime.Commit()
}

// FiringOf decodes a stored timer.
func FiringOf(timer workingcopy.Timer, domain slot.Domain) Firing {
	name, _, _ := strings.Cut(timer.Name(), "\x00") // a Python program appends the type of the key to the name
	return Firing{Timer: Timer{Timestamp: timer.Time(), TimeDomain: domain, Name: name}, Key: timer.Key()}
}

func (t *Timing) runFiring(f Firing) error {
	t.useTimerKey()
	return t.call(f)
}

// useTimerKey sets the current key to the key whose entries were found most recently.
func (t *Timing) useTimerKey() {
	t.Op.Current, t.Op.Key = t.entries[:len(t.entries):len(t.entries)], t.keys
}

// UseKeyOf sets the current key to the timer's key. The entries of that key must have been fetched.
func (t *Timing) UseKeyOf(timer *workingcopy.Timer) {
	t.keys = append(t.keys[:0], timer.Key()...)
	t.findEntries(timer.Group)
	t.Task.Firing = timer
	t.useTimerKey()
}

// Name marks a failure as belonging to this timer, and returns the failure.
func (f Firing) Name(op *Operator, e *slot.RecordError) *slot.RecordError {
	t := f.Timer
	return op.nameUnit(e, "timer", fmt.Sprintf("the timer of %s at %d", DomainName(t.TimeDomain), t.Timestamp), []byte(f.Key), t.Timestamp,
		Letter{"timer": Letter{"timestamp": t.Timestamp, "domain": DomainName(t.TimeDomain), "name": t.Name}})
}

// LookUpAll finds the entries of timers that are about to fire, and returns the entries so that the caller can fetch the missing
// ones.
func (t *Timing) LookUpAll(timers []workingcopy.Timer) ([]workingcopy.Entry, error) {
	err := t.lookUp(timers)
	return t.room, err
}

// RunFetched calls the function for a timer whose entries have been fetched.
func (t *Timing) RunFetched(timer workingcopy.Timer, domain slot.Domain) error {
	t.keys = append(t.keys[:0], timer.Key()...)
	t.findEntries(timer.Group)
	return t.runFiring(FiringOf(timer, domain))
}
