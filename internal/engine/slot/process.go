package slot

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// slowBatch is the processing time after which a batch's results are released without waiting for the batch to end.
const slowBatch = 100 * time.Millisecond

// handlePolled processes one delivery of the poller.
func (a *attempt) handlePolled(ctx context.Context, p *polled) error {
	if p.opened {
		return a.sourceOpened(p)
	}
	a.time.source.starved, a.time.source.starvedAt = false, time.Time{}
	if p.watermark != nil {
		a.time.next = p.watermark
		a.poller.giveBack(p)
		return a.time.pass(ctx)
	}
	if len(a.edges) > 0 {
		if p.Err != nil && !errors.Is(p.Err, io.EOF) {
			return internalFailure(p.Err)
		}
		a.at, a.origins = inputPlace{seq: p.input}, p.origins
	}
	if len(a.edges) == 0 && a.processed == 0 && p.Batch.Len() > 0 {
		a.slot.session.beat(a.link.gen) // reports the lag: in a crash loop, no attempt lives until the next heartbeat
	}
	a.beginSourceBatch(&p.Batch)
	if err := a.processBatch(ctx, &p.Batch); err != nil {
		return err
	}
	if len(a.edges) > 0 {
		a.took(p.input)
	}
	if a.reports.on {
		a.slot.session.progress.take(nil)
		a.slot.session.beat(a.link.gen)
	}
	a.read.advance(p.Ends)
	a.slot.session.progress.reached(a.processed, a.read.positions)
	if err := a.endSourceBatch(p); err != nil {
		return err
	}
	err := p.Err
	a.poller.giveBack(p)
	a.time.source.tell(false)
	a.sendSoon()
	if err := a.endBatch(ctx); err != nil {
		return err
	}
	if err := a.evict(); err != nil {
		return err
	}
	switch {
	case errors.Is(err, io.EOF):
		return a.finishUp(ctx)
	case err != nil:
		return sourceFailure(err)
	}
	return nil
}

// sourceOpened records where the splits without a start offset begin (rule 4.3), and which topics those splits belong to.
func (a *attempt) sourceOpened(p *polled) error {
	a.opened = a.poller.reader.OpenSource()
	copy(a.read.positions, p.Ends)
	a.read.unresolved, a.source.elements = false, p.State
	a.slot.session.progress.begin(a.id, a.opened.Connector(), a.read.splits)
	a.slot.session.progress.reached(0, a.read.positions)
	if a.assign.GetRestoredCheckpointId() != 0 {
		// These are the positions of a completed checkpoint (rule 6.7).
		a.opened.CommitForDisplay(a.read.positions)
	}
	return a.cutAwaited()
}

// processBatch processes the records in runs. A run ends with the batch, or earlier if an event arrives while the run's keys are
// collected.
func (a *attempt) processBatch(ctx context.Context, b *source.Batch) error {
	a.slowTimer.Reset(slowBatch)
	defer a.slowTimer.Stop()
	for from := 0; from < b.Len(); {
		if err := a.time.passInBatch(ctx, false); err != nil {
			return err
		}
		if a.reports.on {
			if err := a.reports.announce(ctx, b, from); err != nil {
				return err
			}
		}
		to, err := a.collect(b, from)
		if err != nil {
			return err
		}
		asked := a.gets.lastID
		if err := a.fetch(ctx, a.wait); err != nil {
			return err
		}
		a.runs.fetched(a.gets.lastID != asked)
		if a.slow.Load() {
			// The wait has cleared the attention flag that the timer set. Set the flag again, or the results of a slow batch would
			// wait until the batch ends.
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
		a.runs.adapt(to-from, took)
		if err := a.evictInNode(); err != nil {
			return err
		}
		from = to
	}
	a.task.Reset()
	return nil
}

// `collect` collects the records that start at the given index, and returns the end index of the run.
func (a *attempt) collect(b *source.Batch, from int) (int, error) {
	a.task.Reset()
	size := a.runs.next()
	if a.reports.on {
		size = 1
	}
	a.records = Run{batch: b, splits: a.read.splits, from: from, to: min(from+size, b.Len()), origins: a.origins, timeRoom: a.records.timeRoom}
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

// `process` processes records of the run that began at index `from`, starting with record i. It returns the index of the next
// record.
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
		a.time.source.note(i-from, n)
	}
	if a.source.kept {
		return from + n, nil
	}
	// Among consecutive records of one split, the last one gives the position.
	for ; i < from+n; i++ {
		split := b.Split(i)
		if i+1 < from+n && b.Split(i+1) == split {
			continue
		}
		p := &a.read.positions[split]
		p.NextOffset, p.LeaderEpoch = b.Offset(i)+1, b.LeaderEpoch(i)
	}
	return i, nil
}

// `full` reports whether the next record must wait until the host has acknowledged more changes or output. While a cut waits for
// the end of the current batch, the batch may exceed the send window, because the host may free the window only after the
// checkpoint (rule 12.3).
func (a *attempt) full() bool {
	return a.flusher.full() || a.published.full() && !a.delaysCut()
}

// mayGoOn reports whether the next record can be processed without any other work first. It costs a few loads, and inlines the
// checks of the method `full` to save a call.
func (a *attempt) mayGoOn() bool {
	return !a.slot.inbox.attention.Load() && !a.flusher.full() && (!a.published.full() || a.delaysCut()) && !a.barriers.halts()
}

// betweenRecords does the work that is due between two records, where a cut may be made.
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
	for a.barriers.halts() || a.full() {
		a.published.send()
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
	if err := a.time.fireOverdue(ctx); err != nil {
		return err
	}
	for a.barriers.at(awaitsEndOfTime) != nil && !a.time.firing {
		if err := a.time.passInBatch(ctx, true); err != nil {
			return err
		}
		if a.barriers.at(awaitsEndOfTime) == nil {
			return a.betweenRecords(ctx)
		}
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	if a.slow.Swap(false) {
		if err := a.time.passInBatch(ctx, true); err != nil {
			return err
		}
		a.time.source.tell(false)
		a.slowTimer.Reset(slowBatch)
		a.slot.session.progress.reached(a.processed, a.read.positions)
		a.sendSoon()
		return a.endBatch(ctx)
	}
	return nil
}
