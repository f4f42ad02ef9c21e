package slot

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// timing is how far time has come for an attempt (section 15 of the protocol).
type timing struct {
	operators []*Timed
	// next is a watermark that has come and is not passed, passed the newest that is.
	next, passed *holdfastv1.Watermark
	// came: the host has said how far time had come.
	came bool
	// drain is a barrier that waits for the end of time.
	drain *holdfastv1.Barrier
	// firing: timers fire. overdue: one was set for a time that is over.
	firing, overdue bool
	// revisionsPending: windows are to be revised at the end of the batch. revising: that has come.
	revisionsPending, revising bool
	// nearLimit is for the next WatermarkPassed.
	nearLimit bool
	// alarm rings at alarmAt for timers of processing time.
	alarm   *time.Timer
	alarmAt int64
	rang    atomic.Bool
	source  sourceTimes
	// upcoming is room for the timers that fire next.
	upcoming []workingcopy.Timer
	// fired counts the timers that have fired several at once since room was made.
	fired int
}

// beginTime is called once the task is made.
func (a *attempt) beginTime() {
	slices.SortStableFunc(a.time.operators, func(x, y *Timed) int { return cmp.Compare(x.Order, y.Order) })
	a.time.alarmAt = math.MaxInt64
	a.time.source.loads = a.time.source.loads || a.assign.GetLoadsTable()
	if slices.ContainsFunc(a.time.operators, func(o *Timed) bool { return o.timers[ProcessingTime] != nil }) {
		a.time.rang.Store(true) // what is overdue fires before the first record
	}
}

// tellsTime tells that the attempt has a source in a job with event time.
func (a *attempt) tellsTime() bool { return a.assign.GetEventTime() && len(a.edges) == 0 }

// awaitsTime tells that no record may be processed: a restored attempt does not know yet how far time had come (rule 15.5), or time goes to
// its end before a cut.
func (a *attempt) awaitsTime() bool {
	return a.time.drain != nil || !a.time.came && a.tellsTime() && a.assign.GetRestoredCheckpointId() != 0
}

// drains takes a barrier before whose cut time goes to its end, if that is still to come (rule 15.4).
func (a *attempt) drains(b *holdfastv1.Barrier) bool {
	if b.GetThen() != holdfastv1.BarrierThen_BARRIER_THEN_DRAIN || !a.tellsTime() || a.time.ended() {
		return false
	}
	a.time.source.last, a.time.drain = true, b
	a.tellTimes(true)
	a.slot.inbox.poke() // no record is processed before it
	return true
}

// ended tells that the end of time is passed on.
func (t *timing) ended() bool { return t.passed.GetTimeMs() == math.MaxInt64 }

// setAlarm makes the attempt look at its timers of processing time at a time.
func (a *attempt) setAlarm(at int64) {
	t := &a.time
	t.alarmAt = at
	wait := time.Duration(math.MaxInt64)
	if now := a.store.Now(); at <= now {
		wait = 0
	} else if ms := at - now; ms > 0 && ms < int64(wait/time.Millisecond) {
		wait = time.Duration(ms) * time.Millisecond
	}
	switch {
	case wait == 0:
		a.ring()
	case t.alarm == nil:
		t.alarm = time.AfterFunc(wait, a.ring)
	default:
		t.alarm.Reset(wait)
	}
}

// ring makes the attempt look at its timers of processing time now.
func (a *attempt) ring() {
	a.time.rang.Store(true)
	a.slot.inbox.poke()
}

// due tells that passTime has something to do.
func (t *timing) due() bool { return t.next != nil || t.overdue || t.revising || t.rang.Load() }

// passTime fires the timers that are due, and passes the newest watermark on. It is called between two batches.
func (a *attempt) passTime(ctx context.Context) error {
	if a.time.alarmAt < math.MaxInt64 && a.time.alarmAt <= a.store.Now() {
		a.time.rang.Store(true)
	}
	if a.time.revising = a.time.revisionsPending; !a.time.due() {
		return nil
	}
	a.slowTimer.Reset(slowBatch)
	defer func() {
		a.slowTimer.Stop()
		a.slow.Store(false)
	}()
	return a.passTimeInBatch(ctx, false)
}

// passTimeInBatch is passTime between two runs, or, with inRun, between two records, while others have their state looked up already.
func (a *attempt) passTimeInBatch(ctx context.Context, inRun bool) error {
	t := &a.time
	if t.firing || !t.due() {
		return nil
	}
	t.firing = true
	defer func() { t.firing = false }()
	for t.due() && !a.halts() {
		if t.rang.Swap(false) {
			if err := a.passProcessingTime(ctx, inRun); err != nil {
				return err
			}
		}
		next := t.next
		t.next = nil
		if err := a.passEventTime(ctx, next, inRun); err != nil {
			return err
		}
		if b := t.drain; b != nil && t.ended() {
			t.drain = nil
			if err := a.barrier(b); err != nil {
				return err
			}
		}
	}
	return nil
}

// passEventTime fires what a watermark makes due, or, without one, what was set for a time that is over.
func (a *attempt) passEventTime(ctx context.Context, next *holdfastv1.Watermark, inRun bool) error {
	revise := a.time.revising || next != nil
	a.time.overdue, a.time.revising, a.time.revisionsPending = false, false, a.time.revisionsPending && !revise
	for _, o := range a.time.operators {
		if err := a.passOperator(ctx, o, next, revise, inRun); err != nil {
			return err
		}
	}
	if next == nil {
		if inRun {
			return nil // what timers have put out leaves with the batch
		}
		return a.endBatch(ctx)
	}
	a.time.passed = next
	if err := a.endBatch(ctx); err != nil {
		return err
	}
	// The host answers with the next watermark, and must not take the time that this one was under way for a silence of the splits.
	a.tellTimes(false)
	a.passWatermark()
	return nil
}

// passOperator fires the timers of one operator. Pending revisions come first, since the others may give up their windows.
func (a *attempt) passOperator(ctx context.Context, o *Timed, next *holdfastv1.Watermark, revise, inRun bool) error {
	data := o.timers[DataTime]
	first := next != nil && o.Watermark == math.MinInt64 // restored revisions need the time at which they were pending
	fires := first && o.reach(next)
	if data != nil && revise {
		data.Reach(Earliest)
		if err := a.fire(ctx, o, DataTime, inRun); err != nil {
			return err
		}
	}
	if fires || next != nil && !first && o.reach(next) || next == nil && !a.assign.GetStrictTime() {
		if err := a.fire(ctx, o, EventTime, inRun); err != nil {
			return err
		}
	}
	if data == nil || next == nil {
		return nil
	}
	data.Reach(o.DataTime)
	return a.fire(ctx, o, DataTime, inRun)
}

// fireOverdue fires what the record in hand has set for a time that is over.
func (a *attempt) fireOverdue(ctx context.Context) error {
	if a.time.firing || !a.time.overdue || a.halts() {
		return nil
	}
	a.time.firing = true
	defer func() { a.time.firing = false }()
	return a.passEventTime(ctx, nil, true)
}

// passWatermark tells that everything that was due is done. What that put out goes first.
func (a *attempt) passWatermark() {
	if a.time.passed == nil {
		return
	}
	a.sendOutput()
	a.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_WatermarkPassed{WatermarkPassed: &holdfastv1.WatermarkPassed{
		FencingToken: a.token, TimeMs: a.time.passed.GetTimeMs(), DataTimeMs: a.time.passed.DataTimeMs, Idle: a.time.passed.GetIdle(), StateNearLimit: a.time.nearLimit,
	}}})
	a.time.nearLimit = false
}

func (a *attempt) stopAlarm() {
	if a.time.alarm != nil {
		a.time.alarm.Stop()
	}
}

func (a *attempt) passProcessingTime(ctx context.Context, inRun bool) error {
	next := int64(math.MaxInt64)
	for _, o := range a.time.operators {
		timers := o.timers[ProcessingTime]
		if timers == nil {
			continue
		}
		if !timers.Firing() { // else it was not asked for the host's clock yet
			timers.Reach(a.store.Now())
		}
		if err := a.fire(ctx, o, ProcessingTime, inRun); err != nil {
			return err
		}
		next = min(next, timers.Next())
	}
	if a.time.alarmAt = next; next < math.MaxInt64 {
		a.setAlarm(next)
	}
	return nil
}

// fire runs the timers that are due, between two records. A cut may come between two of them.
func (a *attempt) fire(ctx context.Context, o *Timed, domain Domain, inRun bool) error {
	timers := o.timers[domain]
	for timers != nil && timers.Firing() {
		if timers.Question() != nil {
			if err := a.askDue(ctx, timers, domain == ProcessingTime && timers.Reached() == math.MinInt64); err != nil {
				return err
			}
			continue
		}
		if o.FireSome != nil {
			if err := a.fireSome(ctx, o, domain, inRun); err != nil {
				return err
			}
			continue
		}
		if a.time.upcoming = timers.Upcoming(a.time.upcoming[:0], longRun); len(a.time.upcoming) > 0 {
			if err := a.lookUpTimers(ctx, o, inRun); err != nil {
				return err
			}
		}
		if err := a.betweenRecords(ctx); err != nil {
			return err
		}
		timer, ok := timers.PopDue()
		if !ok {
			continue
		}
		a.userCode = true
		err := o.Fire(timer, domain)
		a.userCode = false
		a.noteCancellation()
		if err = cmp.Or(a.stopped, err); err != nil {
			return userFailure(err)
		}
	}
	return nil
}

// fireSome runs the next timers at once, up to the second one of a key: the first may delete that, or set one before it.
func (a *attempt) fireSome(ctx context.Context, o *Timed, domain Domain, inRun bool) error {
	t, timers := &a.time, o.timers[domain]
	if !inRun && t.fired >= longRun {
		if err := a.makeRoom(ctx); err != nil {
			return err
		}
		t.fired = 0
	}
	if err := a.betweenRecords(ctx); err != nil {
		return err
	}
	t.upcoming = t.upcoming[:0]
	keys := map[string]struct{}{}
	for len(t.upcoming) < a.mostRecords {
		timer, ok := timers.PopDueExcept(keys)
		if !ok {
			break
		}
		t.upcoming, keys[timer.Key()] = append(t.upcoming, timer), struct{}{}
	}
	began := time.Now()
	a.userCode = true
	err := o.FireSome(t.upcoming, domain)
	a.userCode = false
	a.noteCancellation()
	if err = cmp.Or(a.stopped, err); err != nil {
		return userFailure(err)
	}
	t.fired += len(t.upcoming)
	a.followPace(len(t.upcoming), time.Since(began))
	if !inRun {
		a.evictInNode()
	}
	return nil
}

// lookUpTimers brings the state of the upcoming timers into the working copy.
func (a *attempt) lookUpTimers(ctx context.Context, o *Timed, inRun bool) error {
	if !inRun {
		if err := a.makeRoom(ctx); err != nil {
			return err
		}
	}
	if err := o.LookUp(a.time.upcoming); err != nil {
		return internalFailure(err)
	}
	return a.fetch(ctx, a.wait)
}

// makeRoom does between many timers what is done between two batches.
func (a *attempt) makeRoom(ctx context.Context) error {
	if err := a.endBatch(ctx); err != nil {
		return err
	}
	for a.holdsBack() {
		a.sendOutput()
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	a.evict()
	return nil
}

// askDue asks for timers that are due, and waits for the answer. byHostClock: the attempt does not know that clock yet.
func (a *attempt) askDue(ctx context.Context, timers *workingcopy.Timers, byHostClock bool) error {
	g := &openGet{timers: timers, byHostClock: byHostClock}
	a.get = g
	a.ask()
	for !g.answered {
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	a.get = nil
	return nil
}

var errNoTimers = errors.New("the host answers a question for timers without any")

// dueTimers takes the answer to askDue.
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

// endTime takes time to its end, behind the last record of a source (rule 15.4).
func (a *attempt) endTime(ctx context.Context) error {
	if !a.tellsTime() {
		return nil
	}
	a.time.source.last = true
	a.tellTimes(true)
	for {
		if err := a.passTime(ctx); err != nil {
			return err
		}
		if a.time.ended() {
			return nil
		}
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
}
