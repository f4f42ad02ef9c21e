package slot

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `timing` tracks the time of an attempt (section 15 of the protocol).
type timing struct {
	a         *attempt
	operators []*Timed
	// `next` is a watermark that has arrived but has not been passed on yet. `passed` is the newest watermark that was passed on.
	next, passed *holdfastv1.Watermark
	// `came` is set once the host has sent the attempt's first watermark.
	came bool
	// `firing` is set while timers fire. `overdue` is set if a timer was set for a past time.
	firing, overdue bool
	// revisionsPending is set if windows are to be revised at the end of the batch, and `revising` is set once that end has come.
	revisionsPending, revising bool
	// nearLimit is set by StateNearLimit, and is reported to the host in the next WatermarkPassed.
	nearLimit bool
	// `alarm` fires at alarmAt, for processing-time timers.
	alarm   *time.Timer
	alarmAt int64
	rang    atomic.Bool
	source  sourceTimes
	// `upcoming` is a buffer for the timers that fire next.
	upcoming []workingcopy.Timer
	// `fired` counts the timers that were fired in groups since the last call of makeRoom.
	fired int
	// `number` is the last value that NextNumber returned.
	number uint64
}

// `start` is called once the task has been created.
func (t *timing) start() {
	slices.SortStableFunc(t.operators, func(x, y *Timed) int { return cmp.Compare(x.Order, y.Order) })
	t.alarmAt = math.MaxInt64
	t.source.loads = t.source.loads || t.a.assign.GetLoadsTable()
	if slices.ContainsFunc(t.operators, func(o *Timed) bool { return o.timers[ProcessingTime] != nil }) {
		t.rang.Store(true) // overdue timers fire before the first record
	}
}

// tellsTime reports whether the attempt has a source in a job with event time.
func (a *attempt) tellsTime() bool { return a.assign.GetEventTime() && len(a.edges) == 0 }

// holdsRecords reports whether no record may be processed. That is the case while a restored attempt does not know its watermark
// yet (rule 15.5), and while the watermark advances to the end of time before a cut.
func (t *timing) holdsRecords() bool {
	return t.a.barriers.at(awaitsEndOfTime) != nil || !t.came && t.a.tellsTime() && t.a.assign.GetRestoredCheckpointId() != 0
}

// `drains` takes over a barrier that drains the job, if the final watermark has not been passed on yet. The cut must wait for that
// watermark (rule 15.4).
func (t *timing) drains(b *barrier) bool {
	if b.GetThen() != holdfastv1.BarrierThen_BARRIER_THEN_DRAIN || !t.a.tellsTime() || t.ended() {
		return false
	}
	t.source.last = true
	t.a.barriers.enter(b, awaitsEndOfTime)
	t.source.tell(true)
	t.a.slot.inbox.poke() // no record may be processed before the barrier
	return true
}

// `ended` reports whether the final watermark has been passed on.
func (t *timing) ended() bool { return t.passed.GetTimeMs() == math.MaxInt64 }

// `due` reports whether the method `pass` has something to do.
func (t *timing) due() bool { return t.next != nil || t.overdue || t.revising || t.rang.Load() }

// `pass` fires the timers that are due, and passes the newest watermark on. It is called between two batches.
func (t *timing) pass(ctx context.Context) error {
	if t.alarmAt < math.MaxInt64 && t.alarmAt <= t.a.store.Now() {
		t.rang.Store(true)
	}
	t.revising = t.revisionsPending
	if !t.due() {
		return nil
	}
	t.a.slowTimer.Reset(slowBatch)
	defer func() {
		t.a.slowTimer.Stop()
		t.a.slow.Store(false)
	}()
	err := t.passInBatch(ctx, false)
	if t.revisionsPending {
		t.a.slot.inbox.poke() // timers have asked for revisions, and no batch may follow
	}
	return err
}

// passInBatch is like `pass`, but is called between two runs. If inRun is set, it is called between two records, while the state of
// later records is already looked up.
func (t *timing) passInBatch(ctx context.Context, inRun bool) error {
	if t.firing || !t.due() {
		return nil
	}
	t.firing = true
	defer func() { t.firing = false }()
	for t.due() && !t.a.barriers.halts() {
		if t.rang.Swap(false) {
			if err := t.passProcessingTime(ctx, inRun); err != nil {
				return err
			}
		}
		next := t.next
		t.next = nil
		if err := t.passEventTime(ctx, next, inRun); err != nil {
			return err
		}
		if t.ended() && t.a.barriers.at(awaitsEndOfTime) != nil {
			if err := t.a.barrier(t.a.barriers.take(awaitsEndOfTime)); err != nil {
				return err
			}
		}
	}
	return nil
}

// passEventTime fires the timers that a watermark makes due. Without a watermark, it fires the timers that were set for a past
// time.
func (t *timing) passEventTime(ctx context.Context, next *holdfastv1.Watermark, inRun bool) error {
	revise := t.revising || next != nil
	t.overdue, t.revising, t.revisionsPending = false, false, t.revisionsPending && !revise
	for _, o := range t.operators {
		if err := t.passOperator(ctx, o, next, revise, inRun); err != nil {
			return err
		}
	}
	if next == nil {
		if inRun {
			return nil // the output of the timers is sent with the batch
		}
		return t.a.endBatch(ctx)
	}
	if err := t.a.advanceStepper(next); err != nil {
		return err
	}
	t.passed = next
	if err := t.a.endBatch(ctx); err != nil {
		return err
	}
	// The host answers with the next watermark. Report the source's progress first, so that the host does not mistake the time
	// spent on this watermark for idle splits.
	t.source.tell(false)
	t.passWatermark()
	return nil
}

// passOperator fires the timers of one operator. Pending revisions come first, since the other timers may discard the windows that
// are to be revised.
func (t *timing) passOperator(ctx context.Context, o *Timed, next *holdfastv1.Watermark, revise, inRun bool) error {
	data := o.timers[DataTime]
	first := next != nil && !o.begun // restored revisions need the time at which they were pending
	fires := first && o.reach(next)
	if data != nil && revise {
		data.Reach(Earliest)
		if err := t.fire(ctx, o, DataTime, inRun); err != nil {
			return err
		}
	}
	if fires || next != nil && !first && o.reach(next) || next == nil && !t.a.assign.GetStrictTime() {
		if err := t.fire(ctx, o, EventTime, inRun); err != nil {
			return err
		}
	}
	if data == nil || next == nil {
		return nil
	}
	data.Reach(o.DataTime)
	err := t.fire(ctx, o, DataTime, inRun)
	o.Passed, o.FinalThrough = o.DataTime, o.DataTime
	return err
}

// fireOverdue fires the timers that the current record has set for a past time.
func (t *timing) fireOverdue(ctx context.Context) error {
	if t.firing || !t.overdue || t.a.barriers.halts() {
		return nil
	}
	t.firing = true
	defer func() { t.firing = false }()
	return t.passEventTime(ctx, nil, true)
}

// passWatermark tells the host that all due timers have fired. It sends the timers' output first.
func (t *timing) passWatermark() {
	if t.passed == nil {
		return
	}
	t.a.published.send()
	t.a.link.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_WatermarkPassed{WatermarkPassed: &holdfastv1.WatermarkPassed{
		FencingToken: t.a.link.token, TimeMs: t.passed.GetTimeMs(), DataTimeMs: t.passed.DataTimeMs, Idle: t.passed.GetIdle(), StateNearLimit: t.nearLimit,
	}}})
	t.nearLimit = false
}

// `end` advances the watermark to the end of time, after the last record of a source (rule 15.4).
func (t *timing) end(ctx context.Context) error {
	if !t.a.tellsTime() {
		return nil
	}
	t.source.last = true
	t.source.endsUnordered = t.source.holds && t.a.steps.task == nil
	t.source.tell(true)
	for {
		if err := t.pass(ctx); err != nil {
			return err
		}
		if t.ended() {
			return nil
		}
		if err := t.a.wait(ctx); err != nil {
			return err
		}
	}
}

// PassedWatermark returns the newest watermark that the subtask has passed on, or math.MinInt64 if there is none yet.
func (rt *Runtime) PassedWatermark() int64 {
	if rt.a.time.passed == nil {
		return math.MinInt64
	}
	return rt.a.time.passed.GetTimeMs()
}
