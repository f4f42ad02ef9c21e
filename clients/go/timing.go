package holdfast

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// timing is the time of an operator in an attempt, and its timers if it has any.
type timing struct {
	slot.Timed
	op   *operatorContext
	task *task
	call func(firing) error
	// timer is the one that fires.
	timer workingcopy.Timer
	// found are the entries of timers that were looked up and have not fired, of which warm are in the processor's cache.
	found []workingcopy.Entry
	warm  int
	// setAtEnd counts the timers that each key has set since time came to its end.
	setAtEnd map[string]int
	// What follows is used again.
	keys          []byte
	ends          []int
	groups        []uint32
	entries, room []workingcopy.Entry
	warmed        uint32
}

var errNoTimerService = errors.New("a function gets its TimerService in Open")

// keepTime gives an operator the time if its function has asked for it. call handles a timer, and is nil for a function without.
func (b *builder) keepTime(op *operatorContext, n *node, call func(firing) error) error {
	if !op.timed {
		return nil
	}
	t := &timing{op: op, task: b.task, call: call, entries: []workingcopy.Entry{}}
	op.time, op.fires, t.Order, t.WaitsForTable = t, call != nil, n.order, op.waitsForTable
	b.rt.AddTimed(&t.Timed)
	if !op.keyed || !op.fires {
		return nil
	}
	t.LookUp, t.Fire = t.lookUp, t.fire
	if task := b.hosted; task != nil {
		t.FireSome = func(timers []workingcopy.Timer, domain slot.Domain) error { return t.fireSome(task, timers, domain) }
		if task.hasUnits = true; n.definition.GetWindows() != nil {
			task.windows[n] = t
		}
	}
	return t.UseTimers(op.uid)
}

// putOutAt gives what is emitted from here on another time, until it is called with none.
func (t *timing) putOutAt(at outputTime) { t.task.outputAt = at }

// setTimer sets or deletes a timer of the key in hand.
func (t *timing) setTimer(domain TimeDomain, time int64, name string, set bool) error {
	if t.op.current == nil {
		return errNoRecord
	}
	if err := t.op.rt.Err(); err != nil {
		return err
	}
	if t.Watermark == endOfTime && set && domain == EventTime && !t.op.builtIn && !t.maySetAtEnd() {
		return nil
	}
	group := uint32(0)
	if t.op.rt.CoPartitioned() {
		group = t.task.partition()
	}
	timer := t.op.rt.NewTimer(group, time, t.op.key, name)
	if err := t.op.rt.CheckTimer(timer); err != nil {
		return err
	}
	t.SetTimer(slot.Domain(domain), timer, set)
	return nil
}

// mostTimersAtEnd is how many timers a key may set once time has come to its end. They are all due, so a timer that always sets the next
// one would keep the job from ending.
const mostTimersAtEnd = 1000

// maySetAtEnd counts a timer of the key in hand, and reports whether it is to be set.
func (t *timing) maySetAtEnd() bool {
	if t.setAtEnd == nil {
		t.setAtEnd = map[string]int{}
	}
	if t.setAtEnd[string(t.op.key)]++; t.setAtEnd[string(t.op.key)] <= mostTimersAtEnd {
		return true
	}
	t.op.rt.Notice(t.op.uid, "timers-at-end", fmt.Sprintf("the input has ended, and the timers of the key %s have set %d new ones since. Further timers are ignored, so that the job can end. "+
		"To end sooner, set no timer when the current watermark is the end of time", slot.ShownValue(t.op.shownKey(t.op.key)), mostTimersAtEnd))
	return false
}

// lookUp finds the entries of many timers, so that what is missing can be asked for at once.
func (t *timing) lookUp(timers []workingcopy.Timer) error {
	t.keys, t.ends, t.groups = t.keys[:0], t.ends[:0], t.groups[:0]
	for _, timer := range timers {
		t.keys = append(t.keys, timer.Key()...)
		t.ends = append(t.ends, len(t.keys))
		t.groups = append(t.groups, timer.Group)
	}
	groups := t.groups
	if !t.op.rt.CoPartitioned() {
		groups = nil
	}
	width := len(t.op.tables)
	t.room = slices.Grow(t.room[:0], width*len(timers))[:width*len(timers)]
	for i, table := range t.op.tables {
		table.Entries(groups, t.keys, t.ends, t.room[i:], width)
	}
	t.found, t.warm = t.room, 0
	return nil
}

// findEntries finds those of the key in keys. Mostly its timer is the next one that was looked up.
func (t *timing) findEntries(group uint32) {
	width := len(t.op.tables)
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
	for _, table := range t.op.tables {
		t.entries = append(t.entries, table.Entry(group, t.keys))
	}
}

// fire calls the function for a timer, with the state of its key.
func (t *timing) fire(timer workingcopy.Timer, domain slot.Domain) error {
	op := t.op
	t.keys = append(t.keys[:0], timer.Key()...)
	t.findEntries(timer.Group)
	for _, e := range t.entries {
		if !e.Loading() {
			continue
		}
		if err := op.rt.Fetch(); err != nil {
			return err
		}
	}
	t.timer, t.task.firing = timer, &t.timer
	defer func() { op.current, t.task.firing = nil, nil }()
	if len(t.task.revising) > 0 {
		clear(t.task.revising)
	}
	f := firingOf(timer, domain)
	if t.task.guard != nil {
		return t.fireGuarded(f)
	}
	if err := t.run(f); err != nil {
		return f.name(op, op.rt.RecordError(-1, t.task.operator(), err, ""))
	}
	return nil
}

// fireGuarded runs a timer as a unit that may fail.
func (t *timing) fireGuarded(f firing) error {
	g := t.task.guard
	g.begin()
	_, err := g.unit(func() (*slot.RecordError, error) {
		t.task.outputAt = outputTime{}
		failed, err := g.call(-1, func() error { return t.run(f) })
		if failed != nil {
			_ = f.name(t.op, failed) // it returns its argument
		}
		return failed, err
	}, nil)
	if err != nil {
		return err
	}
	return t.op.rt.Commit()
}

func firingOf(timer workingcopy.Timer, domain slot.Domain) firing {
	name, _, _ := strings.Cut(timer.Name(), "\x00") // what a Python program has set says what type its key has
	return firing{timer: Timer{Timestamp: timer.Time(), TimeDomain: TimeDomain(domain), Name: name}, key: timer.Key()}
}

func (t *timing) run(f firing) error {
	t.op.current, t.op.key = t.entries[:len(t.entries):len(t.entries)], t.keys
	return t.call(f)
}

// name says of which timer of an operator a failure is.
func (f firing) name(op *operatorContext, e *slot.RecordError) *slot.RecordError {
	t := f.timer
	return op.nameUnit(e, "timer", fmt.Sprintf("the timer of %s at %d", t.TimeDomain, t.Timestamp), []byte(f.key), t.Timestamp,
		letter{"timer": letter{"timestamp": t.Timestamp, "domain": t.TimeDomain.String(), "name": t.Name}})
}
