package slot

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A `flusher` decides when the changes of the working copy go to the host, and sends those changes.
type flusher struct {
	store *workingcopy.Store
	link  *uplink
	// mostBytes limits the size of the unflushed changes, and `delay` limits the age of those changes.
	mostBytes int
	delay     time.Duration
	// `active` is set during a flush. `left` is the number of changes that the flush still has to send. Changes that are made
	// meanwhile belong to the next flush. Otherwise this flush would never end.
	active     bool
	left       int
	dirtySince time.Time
	// `holders` keep changes that are not in the store yet.
	holders []Holder
}

// flushDelay returns how long a change may wait for its flush. The delay is longer with checkpoints, because no output then waits
// for a flush. The delay is short enough to spread the work over a long checkpoint interval, and long enough to avoid flushing a
// key twice within a short interval.
func flushDelay(cfg *Config, checkpoints bool) time.Duration {
	if checkpoints {
		return 5 * cfg.FlushDelay
	}
	return cfg.FlushDelay
}

func (f *flusher) start() {
	for _, h := range f.holders {
		if err := h.Spill(); err != nil {
			panic(fmt.Errorf("held values cannot be stored: %w", err)) // they were checked when they were added
		}
	}
	f.active, f.left = true, f.store.Pending()
}

// `dirty` reports whether there are changes that the host lacks.
func (f *flusher) dirty() bool {
	return f.store.Dirty() || slices.ContainsFunc(f.holders, func(h Holder) bool { return h.Bytes() > 0 })
}

// `reset` ends a flush after its changes have been sent or sealed.
func (f *flusher) reset() { f.active, f.dirtySince = false, time.Time{} }

// `full` reports whether some changes must be flushed before the next record may be processed.
func (f *flusher) full() bool { return f.store.ChangedBytes() >= f.mostBytes }

// `due` returns the time by which the oldest change must be flushed.
func (f *flusher) due() (time.Time, bool) {
	return f.dirtySince.Add(f.delay), !f.dirtySince.IsZero() && !f.active
}

// sendSeal sends sealed changes while the window has room, and reports whether all sealed changes are sent.
func (f *flusher) sendSeal() bool {
	for f.sendFrame() {
	}
	return f.store.SealDone()
}

// sendDue starts a flush if one is due, and continues the flush while the window has room.
func (f *flusher) sendDue() {
	switch {
	case !f.dirty():
		f.dirtySince = time.Time{}
	case f.dirtySince.IsZero():
		f.dirtySince = time.Now()
	}
	if at, waits := f.due(); !f.active && f.full() || waits && !time.Now().Before(at) {
		f.start()
	}
	if !f.active {
		return
	}
	for f.left > 0 && f.sendFrame() {
	}
	if f.left <= 0 || !f.store.Dirty() {
		f.reset()
	}
}

// sendFrame sends the next frame of changes. It returns false if the window is full, or if no change is ready to go.
func (f *flusher) sendFrame() bool {
	size, seq := f.link.slot.limits.flush, f.link.lastSeq+1
	if !f.link.hasRoom(size) {
		return false
	}
	next := f.store.NextFrame(seq, size)
	if next == nil {
		return false
	}
	f.left -= next.Taken
	f.link.push(frame{seq: seq, bytes: next.Bytes, message: &holdfastv1.OperatorMessage{
		Message: &holdfastv1.OperatorMessage_Flush{Flush: &holdfastv1.Flush{Seq: seq, Sections: next.Sections}},
	}})
	return true
}

// `pump` sends the sealed changes and the corresponding CheckpointReady, and then newer changes if they are due (rules 6.2 and
// 5.8).
func (a *attempt) pump() {
	if b := a.barriers.at(sealed); b == nil || a.flusher.sendSeal() && a.ready(b) {
		a.flusher.sendDue()
	}
}

// flushTime returns the time at which `pump` must be called to flush the oldest change.
func (a *attempt) flushTime() (time.Time, bool) {
	at, due := a.flusher.due()
	return at, due && a.barriers.at(sealed) == nil
}

// `acknowledge` handles a cumulative acknowledgement (rules 5.5 and 6.3).
func (a *attempt) acknowledge(through uint64) error {
	if err := a.link.acknowledge(through); err != nil {
		return err
	}
	a.store.Ack(through)
	return a.direct.release(through)
}

// endBatch makes the results of the records so far visible: at once with checkpoints, otherwise once the results are durable (rule
// 5.8).
func (a *attempt) endBatch(ctx context.Context) error {
	a.totals.stale = true
	a.shareTotals()
	if !a.checkpoints() && a.store.Dirty() {
		a.flusher.start()
	}
	a.pump()
	for !a.checkpoints() && a.flusher.active {
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	if a.checkpoints() {
		return a.direct.write()
	}
	a.direct.hold(a.link.lastSeq)
	return a.direct.release(a.link.acked())
}
