package slot

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// setAlarm makes the attempt check its processing-time timers at the given time.
func (t *timing) setAlarm(at int64) {
	t.alarmAt = at
	wait := time.Duration(math.MaxInt64)
	if now := t.a.store.Now(); at <= now {
		wait = 0
	} else if ms := at - now; ms > 0 && ms < int64(wait/time.Millisecond) {
		wait = time.Duration(ms) * time.Millisecond
	}
	switch {
	case wait == 0:
		t.ring()
	case t.alarm == nil:
		t.alarm = time.AfterFunc(wait, t.ring)
	default:
		t.alarm.Reset(wait)
	}
}

// `ring` makes the attempt check its processing-time timers immediately.
func (t *timing) ring() {
	t.rang.Store(true)
	t.a.slot.inbox.poke()
}

func (t *timing) stopAlarm() {
	if t.alarm != nil {
		t.alarm.Stop()
	}
}

func (t *timing) passProcessingTime(ctx context.Context, inRun bool) error {
	next := int64(math.MaxInt64)
	for _, o := range t.operators {
		timers := o.timers[ProcessingTime]
		if timers == nil {
			continue
		}
		if !timers.Firing() { // otherwise the host's clock has not been requested yet
			timers.Reach(t.a.store.Now())
		}
		if err := t.fire(ctx, o, ProcessingTime, inRun); err != nil {
			return err
		}
		next = min(next, timers.Next())
	}
	t.alarmAt = next
	if next < math.MaxInt64 {
		t.setAlarm(next)
	}
	return nil
}

// closeProcessingWindows emits the windows in processing time that are open at the end of the input (rule 15.4).
func (t *timing) closeProcessingWindows(ctx context.Context) error {
	for _, o := range t.operators {
		if !o.Definition.GetWindows().GetProcessingTime() || o.timers[ProcessingTime] == nil {
			continue
		}
		o.timers[ProcessingTime].Reach(math.MaxInt64 - 1)
		t.rang.Store(true)
		if err := t.pass(ctx); err != nil {
			return err
		}
	}
	return nil
}

// `fire` runs the timers and releases the held values that are due. It is called between two records. A cut may fall between two timers.
func (t *timing) fire(ctx context.Context, o *Timed, domain Domain, inRun bool) error {
	timers := o.timers[domain]
	for timers != nil && (timers.Firing() || o.heldDue(domain)) {
		if timers.Question() != nil {
			if err := t.askDue(ctx, timers, domain == ProcessingTime && timers.Reached() == math.MinInt64); err != nil {
				return err
			}
			continue
		}
		if o.FireSome != nil {
			if err := t.fireSome(ctx, o, domain, inRun); err != nil {
				return err
			}
			continue
		}
		t.upcoming = timers.Upcoming(t.upcoming[:0], longRun)
		if len(t.upcoming) > 0 {
			if err := t.lookUpTimers(ctx, o, inRun); err != nil {
				return err
			}
		}
		if err := t.a.betweenRecords(ctx); err != nil {
			return err
		}
		if o.heldDue(domain) {
			released, err := t.releaseHeld(o)
			if err != nil {
				return err
			}
			if released {
				continue
			}
		}
		timer, ok := timers.PopDue()
		if !ok {
			continue
		}
		o.noteFired(timer.Time(), domain)
		t.a.userCode = true
		err := o.Fire(timer, domain)
		t.a.userCode = false
		t.a.noteCancellation()
		if err = cmp.Or(t.a.stopped, err); err != nil {
			return userFailure(err)
		}
	}
	return nil
}

// fireSome runs the next timers in one call. It stops before a second timer of the same key, because the first may delete that
// timer or set an earlier one.
func (t *timing) fireSome(ctx context.Context, o *Timed, domain Domain, inRun bool) error {
	timers := o.timers[domain]
	if !inRun && t.fired >= longRun {
		if err := t.a.makeRoom(ctx); err != nil {
			return err
		}
		t.fired = 0
	}
	if err := t.a.betweenRecords(ctx); err != nil {
		return err
	}
	if o.heldDue(domain) {
		if o.DataTime < timers.Reached() { // a value may have to go through state, and its timer must not come after later ones
			return t.a.spill()
		}
		if released, err := t.releaseHeld(o); released || err != nil {
			return err
		}
	}
	t.upcoming = t.upcoming[:0]
	keys := map[string]struct{}{}
	for len(t.upcoming) < t.a.runs.most {
		timer, ok := timers.PopDueExcept(keys)
		if !ok {
			break
		}
		o.noteFired(timer.Time(), domain)
		t.upcoming = append(t.upcoming, timer)
		if !o.Independent {
			keys[timer.Key()] = struct{}{}
		}
	}
	began := time.Now()
	t.a.userCode = true
	err := o.FireSome(t.upcoming, domain)
	t.a.userCode = false
	t.a.noteCancellation()
	if err = cmp.Or(t.a.stopped, err); err != nil {
		return userFailure(err)
	}
	t.fired += len(t.upcoming)
	t.a.runs.adapt(len(t.upcoming), time.Since(began))
	if inRun {
		return nil
	}
	return t.a.evictInNode()
}

// lookUpTimers brings the state of the upcoming timers into the working copy.
func (t *timing) lookUpTimers(ctx context.Context, o *Timed, inRun bool) error {
	if !inRun {
		if err := t.a.makeRoom(ctx); err != nil {
			return err
		}
	}
	if err := o.LookUp(t.upcoming); err != nil {
		return internalFailure(err)
	}
	return t.a.fetch(ctx, t.a.wait)
}

// makeRoom does the housekeeping that normally ends a batch. It is called during a long series of timers.
func (a *attempt) makeRoom(ctx context.Context) error {
	if err := a.endBatch(ctx); err != nil {
		return err
	}
	for a.holdsBack() {
		a.published.send()
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	return a.evict()
}

// askDue asks the host for due timers, and waits for the answer. byHostClock is set if the attempt does not know the host's clock
// yet.
func (t *timing) askDue(ctx context.Context, timers *workingcopy.Timers, byHostClock bool) error {
	return t.a.await(ctx, &openGet{timers: timers, byHostClock: byHostClock}, t.a.wait)
}

// `await` sends a question about timers, and waits for the answer.
func (a *attempt) await(ctx context.Context, g *openGet, wait func(context.Context) error) error {
	a.gets.open = g
	a.gets.ask()
	for !g.answered {
		if err := wait(ctx); err != nil {
			return err
		}
	}
	a.gets.open = nil
	return nil
}

// timerQuestion asks the host for its timers up to a given time.
type timerQuestion interface {
	Question() *holdfastv1.KeySection
	Reached() int64
	Answer(a *holdfastv1.Timers, until int64) error
}

var errNoTimers = errors.New("the state host's answer to a request for timers has no timer section")

// dueTimers handles the answer to askDue.
func (g *openGet) dueTimers(v *holdfastv1.Values, now int64) error {
	for _, sec := range v.GetSections() {
		until := g.timers.Reached()
		if g.byHostClock {
			until = now
		}
		if err := g.timers.Answer(sec.GetTimers(), until); err != nil {
			return err
		}
		g.answered = true
	}
	if v.GetLast() && !g.answered {
		return errNoTimers
	}
	return nil
}
