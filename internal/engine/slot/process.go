package slot

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// slowBatch is when the results of a batch are wanted before its end.
const slowBatch = 100 * time.Millisecond

// A run is what is collected before it is processed: few records, whose state is still in
// the processor's cache then, or up to longRun of them where a run has to wait for keys that
// are not there. One Get is for all of these.
const (
	shortRun = 512
	longRun  = 4096
)

// runTime is about how long a run may take that a function takes at once: it holds up checkpoints that long.
const runTime = 100 * time.Millisecond

// Where runs cost round trips, they may take tripsShare times as long as one of a single record, up to longestRun. Else a program that is far
// away would get its records one by one.
const tripsShare, longestRun = 10, time.Second

// TakesRuns is called where a function of the task takes all records of a run at once. There are few of them until it is known that
// they are quick.
func (rt *Runtime) TakesRuns() { rt.a.mostRecords = 1 }

// TakesLongRuns is TakesRuns where each run costs round trips: runs are as long as their pace allows.
func (rt *Runtime) TakesLongRuns() { rt.a.mostRecords, rt.a.longRuns = 1, true }

// followPace makes the next run longer or shorter, after one that took so long.
func (a *attempt) followPace(records int, took time.Duration) {
	if a.longRuns && records == 1 {
		a.tripsTime = min(tripsShare*took, longestRun)
	}
	switch limit, grown := max(runTime, a.tripsTime), a.grown(); {
	case a.mostRecords == 0:
	case took > limit, grown > a.dirtyBytes/2:
		a.mostRecords = max(records/2, 1)
	case took < limit/2 && grown < a.dirtyBytes/4 && records >= a.mostRecords:
		a.mostRecords = min(2*a.mostRecords, longRun)
	}
}

// handlePolled processes what the poller delivered.
func (a *attempt) handlePolled(ctx context.Context, p *polled) error {
	if p.opened {
		return a.opened(p)
	}
	a.time.source.starved, a.time.source.starvedAt = false, time.Time{}
	if p.watermark != nil {
		a.time.next = p.watermark
		a.poller.giveBack(p)
		return a.passTime(ctx)
	}
	if len(a.edges) > 0 {
		if p.err != nil && !errors.Is(p.err, io.EOF) {
			return internalFailure(p.err)
		}
		a.at, a.origins = inputPlace{seq: p.input}, p.origins
	}
	if err := a.processBatch(ctx, &p.batch); err != nil {
		return err
	}
	if len(a.edges) > 0 {
		a.took(p.input)
	}
	if a.reports {
		a.slot.session.progress.take(nil)
		a.slot.session.beat(a.gen)
	}
	a.advance(p.ends)
	a.slot.session.progress.reached(a.processed, a.positions)
	err := p.err
	a.poller.giveBack(p)
	a.tellTimes(false)
	a.sendSoon()
	if err := a.endBatch(ctx); err != nil {
		return err
	}
	a.evict()
	switch {
	case errors.Is(err, io.EOF):
		return a.finishUp(ctx)
	case err != nil:
		return sourceFailure(err)
	}
	return nil
}

// opened learns where the splits without a start offset begin (rule 4.3), and which
// topics they are of.
func (a *attempt) opened(p *polled) error {
	a.poller.usable = true
	copy(a.positions, p.ends)
	a.unresolved = false
	a.slot.session.progress.begin(a.id, a.poller.reader, a.splits)
	a.slot.session.progress.reached(0, a.positions)
	if a.assign.GetRestoredCheckpointId() != 0 {
		// They are the positions of a decided checkpoint (rule 6.7).
		a.poller.commitForDisplay(a.positions)
	}
	if a.early == nil || !a.checkpoints() {
		return nil
	}
	b := a.early
	a.early = nil
	return a.barrier(b)
}

// advance takes the positions behind a whole batch, which may lie beyond its
// last records where offsets have gaps, and never before them. What is there
// may be of a later leader epoch.
func (a *attempt) advance(ends []source.Position) {
	for i, end := range ends {
		if i < len(a.positions) && end.NextOffset > a.positions[i].NextOffset {
			a.positions[i].NextOffset, a.positions[i].LeaderEpoch = end.NextOffset, end.LeaderEpoch
		}
	}
}

// processBatch takes the records in runs: a run ends with the batch, or early
// where somebody wants attention while its keys are collected.
func (a *attempt) processBatch(ctx context.Context, b *source.Batch) error {
	a.slowTimer.Reset(slowBatch)
	defer a.slowTimer.Stop()
	for from := 0; from < b.Len(); {
		if err := a.passTimeInBatch(ctx, false); err != nil {
			return err
		}
		if a.reports {
			if err := a.announce(ctx, b, from); err != nil {
				return err
			}
		}
		to, err := a.collect(b, from)
		if err != nil {
			return err
		}
		asked := a.getID
		if err := a.fetch(ctx, a.wait); err != nil {
			return err
		}
		if a.getID != asked {
			a.runRecords = min(2*a.runRecords, longRun)
		} else {
			a.runRecords = shortRun
		}
		if a.slow.Load() {
			// The wait took the timer's call for attention; nobody else would
			// see it, and the results of a slow batch would wait for its end.
			a.slot.inbox.poke()
		}
		took := time.Duration(0)
		for i := from; i < to; {
			if err := a.betweenRecords(ctx); err != nil {
				return err
			}
			began := time.Now()
			if i, err = a.process(b, from, i); err != nil {
				return err
			}
			took += time.Since(began)
		}
		a.followPace(to-from, took)
		a.evictInNode()
		from = to
	}
	a.task.Reset()
	return nil
}

// collect returns where the run ends.
func (a *attempt) collect(b *source.Batch, from int) (int, error) {
	a.task.Reset()
	size := a.runRecords
	if a.longRuns {
		size = longRun
	}
	if a.mostRecords > 0 {
		size = min(size, a.mostRecords)
	}
	if a.reports {
		size = 1
	}
	a.records = Run{batch: b, splits: a.splits, from: from, to: min(from+size, b.Len()), origins: a.origins, timeRoom: a.records.timeRoom}
	if len(a.edges) > 0 {
		a.records.splits, a.records.moved = a.edges, true
	}
	if a.time.source.own {
		a.records.forgetTimes()
	}
	a.userCode, a.inRecords = true, true
	n, err := a.task.Collect(&a.records)
	if err == nil {
		err = a.task.LookUp()
	}
	a.userCode, a.inRecords = false, false
	a.noteCancellation()
	if a.stopped != nil {
		return 0, a.stopped
	}
	if err != nil {
		return 0, userFailure(a.blame(err, ""))
	}
	return from + n, nil
}

// process ends records from i on, of the run that began at from, and returns the next one.
func (a *attempt) process(b *source.Batch, from, i int) (next int, err error) {
	a.userCode, a.inRecords = true, true
	n, err := a.task.Process(i - from)
	a.userCode, a.inRecords = false, false
	a.noteCancellation()
	switch {
	case a.stopped != nil:
		return i, a.stopped
	case err != nil:
		return i, userFailure(a.blame(err, ""))
	}
	a.processed += uint64(from + n - i)
	if len(a.edges) > 0 {
		a.at.record = uint32(from + n)
		return from + n, nil
	}
	if a.assign.GetEventTime() {
		a.noteTimes(i-from, n)
	}
	// Of records of one split that follow each other the last one tells the position.
	for ; i < from+n; i++ {
		split := b.Split(i)
		if i+1 < from+n && b.Split(i+1) == split {
			continue
		}
		p := &a.positions[split]
		p.NextOffset, p.LeaderEpoch = b.Offset(i)+1, b.LeaderEpoch(i)
	}
	return i, nil
}

// full tells that no further record may be processed before a host has more of what is here.
func (a *attempt) full() bool {
	return a.store.UnflushedBytes() >= a.dirtyBytes || a.outputFull()
}

// mayGoOn tells that there is nothing to do before the next record. It costs some loads.
func (a *attempt) mayGoOn() bool { return !a.slot.inbox.attention.Load() && !a.full() && !a.halts() }

// betweenRecords is where a cut may be made.
func (a *attempt) betweenRecords(ctx context.Context) error {
	if a.mayGoOn() {
		return nil
	}
	if err := a.attend(ctx); err != nil {
		return err
	}
	if err := a.settle(ctx); err != nil {
		return err
	}
	for a.halts() || a.full() {
		a.sendOutput()
		a.slot.session.progress.turn(a.waitsFor())
		err := a.wait(ctx)
		a.slot.session.progress.turn(busy)
		if err != nil {
			return err
		}
		if err := a.settle(ctx); err != nil {
			return err
		}
	}
	if err := a.fireOverdue(ctx); err != nil {
		return err
	}
	for a.time.drain != nil && !a.time.firing {
		if err := a.passTimeInBatch(ctx, true); err != nil {
			return err
		}
		if a.time.drain == nil {
			return a.betweenRecords(ctx)
		}
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	if a.slow.Swap(false) {
		if err := a.passTimeInBatch(ctx, true); err != nil {
			return err
		}
		a.tellTimes(false)
		a.slowTimer.Reset(slowBatch)
		a.slot.session.progress.reached(a.processed, a.positions)
		a.sendSoon()
		return a.endBatch(ctx)
	}
	return nil
}

// halts tells whether the attempt stands still behind the cut of a checkpoint with
// which the job ends (rule 6.8). With DRAIN the end of time has come before it.
func (a *attempt) halts() bool { return a.halted != 0 }
