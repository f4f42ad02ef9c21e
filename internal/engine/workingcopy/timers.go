package workingcopy

import (
	"fmt"
	"hash/maphash"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Timers is a state that holds timers. The host stores the timers, ordered by time. This type holds only the changes that the host
// may lack, and the timers that are about to fire.
//
// Changes are appended to a log, in which only recent ones are looked up. The changes are sorted when they are flushed, and when their timers
// become due. Memory is thus read sequentially, which is several times faster than a lookup table.
type Timers struct {
	store *Store
	id    uint32
	// Changes are numbered, and `first` is the number of changes[0]. The other fields are change numbers too. Changes below
	// `framed` are in frames. Changes below `taken` are in frames or in `outgoing`. Changes below `sealed` are sealed.
	changes                      []timerChange
	first, framed, taken, sealed int
	outgoing                     []timerChange
	// Changes below `passed` are for times that were already reached.
	passed int
	// `recent` has, by the hash of a timer, the number of the newest change that has set a timer with that hash, plus one. It is nil
	// until a timer is deleted.
	recent *[recentTimers]int
	// `sent` records which frames carry the changes that are already in frames.
	sent []timersSent

	// `reached` is the time up to which timers are due. After that time, hostNext is a lower bound for the host's timers that are
	// not in the log of changes, and ownNext is a lower bound for the timers in that log.
	reached, hostNext, ownNext int64
	// `runs` holds the due timers. These timers come from the log of changes and from the field `page`, which is the host's last
	// answer. `asks` is set if the host may have more due timers.
	runs timerRuns
	page *timerRun
	asks bool
	// `fresh` holds changes for times that were already reached, and that are not in a run yet. `least` is the earliest of those
	// changes.
	fresh []timerChange
	least Timer
	// `after` is the last timer that was due. The host is asked only for later timers.
	after string
}

// timersSent identifies a frame, and the number of the first change that is not in that frame or an earlier one.
type timersSent struct {
	seq uint64
	end int
}

// Timers adds a timer state to the store.
func (s *Store) Timers(id uint32) *Timers {
	t := &Timers{store: s, id: id, reached: math.MinInt64, hostNext: math.MinInt64, ownNext: math.MaxInt64, page: &timerRun{}}
	s.timers = append(s.timers, t)
	return t
}

// Set sets a timer, or deletes it.
func (t *Timers) Set(timer Timer, set bool) {
	if j := t.store.journal; j != nil {
		j.timers = append(j.timers, timerBefore{t, len(t.fresh)})
	} else if !set && t.deleteRecent(timer) {
		return
	}
	c := t.change(timer, set)
	if set && t.recent != nil {
		*t.recentOf(timer) = c.number + 1
	}
	if at := timer.Time(); at > t.reached {
		t.ownNext = min(t.ownNext, at)
		return
	}
	if len(t.fresh) == 0 || timer.compare(t.least) < 0 {
		t.least = timer
	}
	t.fresh = append(t.fresh, c)
}

// recentTimers is about how many timers deleteRecent can find.
const recentTimers = 4096

func (t *Timers) recentOf(timer Timer) *int {
	return &t.recent[maphash.String(seed, timer.raw)%recentTimers]
}

// deleteRecent turns a recent change of a timer into its deletion, and reports whether there was one. A key that moves its
// timer with each record thus adds one change instead of two.
func (t *Timers) deleteRecent(timer Timer) bool {
	if t.recent == nil {
		t.recent = new([recentTimers]int)
	}
	if timer.Time() <= t.reached { // a run may have a copy of the change
		return false
	}
	number := *t.recentOf(timer) - 1
	if number < max(t.taken, t.sealed) || number >= t.end() {
		return false
	}
	c := &t.changes[number-t.first]
	if c.timer() != timer {
		return false
	}
	c.set = false
	return true
}

func (t *Timers) change(timer Timer, set bool) timerChange {
	c := timerChange{raw: timer.raw, time: timer.Time(), group: timer.Group, set: set, number: t.end()}
	t.changes = append(t.changes, c)
	t.store.unflushed += len(c.raw)
	t.store.pendingCount++
	return c
}

// `end` returns the number of the next change.
func (t *Timers) end() int { return t.first + len(t.changes) }

// Next returns the earliest time for which there may be a timer.
func (t *Timers) Next() int64 {
	if t.Firing() {
		return math.MinInt64
	}
	return min(t.hostNext, t.ownNext)
}

// Firing reports whether there may be due timers that have not fired yet.
func (t *Timers) Firing() bool { return len(t.runs) > 0 || len(t.fresh) > 0 || t.asks }

// Reached returns the time up to which timers are due. It is math.MinInt64 at first.
func (t *Timers) Reached() int64 { return t.reached }

// Reach marks every timer up to the given time as due.
func (t *Timers) Reach(until int64) {
	if until >= t.hostNext {
		t.Ask()
	}
	t.collect(until)
}

// `collect` builds a run from the changes that are due.
func (t *Timers) collect(until int64) {
	from := t.reached
	t.reached = max(from, until)
	if until <= from || until < t.ownNext {
		return
	}
	t.ownNext = math.MaxInt64
	due := t.store.dueTimers[:0]
	begin := max(t.passed-t.first, 0)
	t.passed = t.end()
	for i := begin; i < len(t.changes); i++ {
		c := &t.changes[i]
		switch at := c.time; {
		case at <= from:
		case at <= until:
			due = append(due, *c)
		default:
			t.ownNext = min(t.ownNext, at)
			t.passed = min(t.passed, c.number)
		}
	}
	t.runs.add(t.store.newTimerRun(due))
	clear(due)
	t.store.dueTimers = due
}

// Ask makes the next Question ask the host which timers are due by its clock.
func (t *Timers) Ask() {
	if !t.asks {
		t.asks, t.hostNext = true, math.MaxInt64
	}
}

// `waits` reports whether the next timer may be one that has not been fetched from the host yet.
func (t *Timers) waits() bool { return t.asks && len(t.page.left) == 0 }

// Question returns the request that the host must answer before the next timer can fire, or nil.
func (t *Timers) Question() *holdfastv1.KeySection {
	if !t.waits() {
		return nil
	}
	return &holdfastv1.KeySection{StateId: t.id, Due: &holdfastv1.DueTimers{UntilMs: new(t.reached), After: []byte(t.after)}}
}

// Answer handles the host's answer to Question. The answer lists the timers up to a time that is not before Reached.
func (t *Timers) Answer(a *holdfastv1.Timers, until int64) error {
	page, err := readTimers(a, t.store.coPartitioned)
	if err != nil {
		return err
	}
	t.collect(until)
	t.page = &timerRun{left: page}
	t.runs.add(t.page)
	t.asks = a.NextMs != nil && a.GetNextMs() <= until
	switch {
	case t.asks && len(page) == 0:
		return fmt.Errorf("%w: the state host listed timers only up to the time %d, but a timer is due at %d", ErrMalformed, until, a.GetNextMs())
	case !t.asks && a.NextMs != nil:
		t.hostNext = min(t.hostNext, a.GetNextMs())
	}
	return nil
}

// `front` returns the run with the next timer. It returns nil if there is no such timer, or if the host must be asked first.
func (t *Timers) front() *timerRun {
	if t.waits() {
		return nil
	}
	if len(t.fresh) > 0 && (len(t.runs) == 0 || t.least.compare(t.runs[0].left[0].timer()) <= 0) {
		t.runs.add(t.store.newTimerRun(t.fresh))
		clear(t.fresh)
		t.fresh = t.fresh[:0]
	}
	if len(t.runs) == 0 {
		return nil
	}
	return t.runs[0]
}

// Peek returns a time before which no due timer is left. The result `found` is false if there is no due timer at all.
func (t *Timers) Peek() (time int64, found bool) {
	if run := t.front(); run != nil {
		return run.left[0].timer().Time(), true
	}
	return math.MinInt64, t.waits()
}

// Upcoming appends up to the given number of timers that are likely to fire next. Upcoming appends nothing while the next timer is
// among the timers that an earlier call returned.
func (t *Timers) Upcoming(dst []Timer, most int) []Timer {
	run := t.front()
	if run == nil || run.known > 0 {
		return dst
	}
	run.known = min(most, len(run.left))
	for _, c := range run.left[:run.known] {
		if c.set {
			dst = append(dst, c.timer())
		}
	}
	return dst
}

// PopDue deletes the first timer that is due and returns it. If PopDue finds no due timer, the host may still have one: see
// Question.
func (t *Timers) PopDue() (timer Timer, ok bool) { return t.PopDueExcept(nil) }

// PopDueExcept is like PopDue, but returns nothing if the next timer may belong to one of the given keys.
func (t *Timers) PopDueExcept(keys map[string]struct{}) (timer Timer, ok bool) {
	for run := t.front(); run != nil; run = t.front() {
		if len(keys) > 0 {
			if _, again := keys[run.left[0].timer().Key()]; again {
				break
			}
		}
		c, alone := t.runs.pop()
		t.after = max(t.after, c.raw)
		switch {
		case alone && c.number >= max(t.taken, t.sealed):
			t.changes[c.number-t.first].void = true // the host lacks the timer, so the change is never sent
		case c.set:
			t.change(c.timer(), false)
		}
		if c.set {
			return c.timer(), true
		}
	}
	return Timer{}, false
}

// `forget` drops the changes that the host has acknowledged.
func (t *Timers) forget() {
	end := t.first
	for len(t.sent) > 0 && t.sent[0].seq <= t.store.acked {
		end, t.sent = t.sent[0].end, t.sent[1:]
	}
	if end == t.first {
		return
	}
	for _, c := range t.changes[:end-t.first] {
		if c.set && c.time > t.reached {
			t.hostNext = min(t.hostNext, c.time)
		}
	}
	t.changes, t.first = slices.Delete(t.changes, 0, end-t.first), end
}

// takeTimers adds timer changes to a frame, and returns false if the frame is full. The changes are sent sorted, in the order in
// which the host stores timers.
func (f *frameBuilder) takeTimers(t *Timers) bool {
	for {
		f.listed = len(t.outgoing)
		for ; len(t.outgoing) > 0; t.outgoing = t.outgoing[1:] {
			c := &t.outgoing[0]
			size := len(c.raw) + opOverheadBytes
			if len(f.frame.Sections) > 0 && f.frame.Bytes+size > f.maxBytes {
				return false
			}
			op := statevalue.OpDelete
			if c.set {
				op = statevalue.OpPut
			}
			f.addColumns(sectionKey{t.id, c.group}, op, []byte(c.raw), nil)
			f.frame.Bytes += size
			f.took(1, len(c.raw))
		}
		if t.framed < t.taken {
			sent := timersSent{end: t.taken} // if the changes cancelled out, there is no frame to wait for
			if f.listed > 0 {
				sent.seq = f.seq
			}
			t.outgoing, t.framed, t.sent = nil, t.taken, append(t.sent, sent)
			t.forget()
		}
		if !f.takeMoreTimers(t) {
			return true
		}
	}
}

// takeMoreTimers fills the list `outgoing` with the newest change of each timer, among the changes that may be flushed now. It
// returns false if there are none.
func (f *frameBuilder) takeMoreTimers(t *Timers) bool {
	limit := t.end()
	if t.store.sealedGen != 0 {
		limit = t.sealed
	}
	if limit <= t.taken {
		return false
	}
	changes := t.changes[t.taken-t.first : limit-t.first]
	live, bytes := t.store.dueTimers[:0], 0
	for _, c := range changes {
		bytes += len(c.raw)
		if !c.void {
			live = append(live, c)
		}
	}
	t.outgoing, t.taken = t.store.newTimerRun(live).left, limit
	for _, c := range t.outgoing {
		bytes -= len(c.raw)
	}
	f.took(len(changes)-len(t.outgoing), bytes)
	clear(live)
	t.store.dueTimers = live
	return true
}

// `took` accounts for timer changes that are in a frame, or that need not be sent.
func (f *frameBuilder) took(changes, bytes int) {
	f.store.unflushed -= bytes
	f.store.pendingCount -= changes
	f.frame.Taken += changes
}
