package slot

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/engine/clock"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// attempt is one life of a subtask. It belongs to the processing goroutine.
type attempt struct {
	slot   *Slot
	log    *slog.Logger
	assign *holdfastv1.Assign
	// restored is the operator state that it begins with, in pieces.
	restored []*holdfastv1.OperatorState
	id       uint64
	// token and gen are those of Assign or of the newest Resume: frames carry
	// the token and go out on that stream only.
	token uint64
	gen   uint64

	store *workingcopy.Store
	// memory has the working copy, in a node. dirtyBytes is Config.DirtyBytes, or less where the node has little room.
	memory     *budget.Account
	dirtyBytes int
	evictedTo  int // the size of the working copy after the last eviction
	task       Task
	poller     *poller
	splits     []source.Split
	// positions are the next offsets behind the record in hand, by split;
	// unresolved: the start of a split is not known yet.
	positions  []source.Position
	unresolved bool
	// inputs has the records of a chain without a source, edges are where they come from, and at is the next one.
	inputs *inputs
	edges  []source.Split
	at     inputPlace
	// origins are those of the batch in hand, and of a source those of all.
	origins origins
	// originals are records that were read again.
	originals originals
	show      func(source.Record) (key, value any)

	lastSeq  uint64
	inFlight window
	// flushing: a flush has begun, and goes on until as many changes have left as there
	// were then: what changes meanwhile is for the next one, or it would never end.
	flushing   bool
	toFlush    int
	dirtySince time.Time

	// early is the newest barrier whose cut has to wait.
	early       *holdfastv1.Barrier
	lastBarrier uint64
	seal        *seal
	// halted is the checkpoint behind whose cut nothing is processed until it is
	// decided, or 0.
	halted  uint64
	commits []commit

	// reports: the host is to know each record before it is taken; heard is the newest heartbeat that it has answered.
	// covered: a checkpoint of the attempt has completed.
	reports, covered bool

	heard uint64
	began time.Time

	published published
	time      timing
	totals    totals
	// completed is the newest checkpoint that is known to be completed; the input ended
	// after the barrier of checkpoint endAfter.
	completed uint64
	endAfter  uint64

	outputs  []pendingOutput
	get      *openGet
	getID    uint64
	deferred []event
	phase    phase
	// stopped is why a record in hand cannot end as it should.
	stopped error
	ctx     context.Context
	user    userContext
	records Run // those in hand
	// processed counts records since the attempt began.
	processed uint64
	// runRecords is how many the next run has. mostRecords bounds it for a task that takes all of it at once, and is 0 for others.
	runRecords, mostRecords int
	// longRuns: each run costs round trips, and tripsTime is how long it may take for that.
	longRuns  bool
	tripsTime time.Duration
	// slow is set by slowTimer where a batch takes long enough for its results
	// to be wanted before its end.
	slow      atomic.Bool
	slowTimer *time.Timer
	// userCode tells a panic of user code from one of this package; inRecords that it has records in hand.
	userCode, inRecords bool
}

// phase is how far the life of an attempt has come.
type phase uint8

const (
	phaseRunning  phase = iota // there may be more records
	phaseAtEnd                 // the input is at its end, and the last checkpoint is awaited
	phaseFinished              // Finished has its place after the last flush
	phaseFailed                // only the failure is still to be reported
	phaseEnded                 // nothing of the attempt may continue
)

// window is what was sent and not acknowledged, in the order of seq.
type window struct {
	frames []frame
	bytes  int
}

func newAttempt(s *Slot, as *assignment) *attempt {
	a := &attempt{
		slot: s, assign: as.assign, restored: as.restored, id: as.assign.GetAttempt(),
		began: time.Now(), inputs: as.inputs, edges: edges(as.assign), at: inputPlace{seq: 1},
		token: as.assign.GetFencingToken(), gen: as.gen, completed: as.assign.GetLatestCompletedId(), runRecords: shortRun,
		store: workingcopy.New(workingcopy.Options{
			MaxBytes: s.cfg.WorkingCopyBytes, CoPartitioned: as.assign.GetCoPartitioned(),
		}),
	}
	a.user.assigned = as.ctx
	a.reports = as.assign.GetReportRecords()
	a.dirtyBytes = s.cfg.DirtyBytes
	a.log = s.log.With("operator", as.assign.GetOperatorUid(), "subtask", as.assign.GetSubtaskIndex(), "attempt", a.id)
	for _, p := range as.assign.GetSplits() {
		sp := splitOf(p)
		a.splits = append(a.splits, sp)
		a.positions = append(a.positions, sp.Start())
		// After an accepted gap the source says where it continues.
		a.unresolved = a.unresolved || !sp.Resolved || as.assign.GetAcceptGap()
	}
	a.origins.splits = originSplits(as.assign.GetOperatorUid(), a.splits)
	return a
}

// checkpoints tells that results are released by checkpoints, and not by each
// acknowledgement.
func (a *attempt) checkpoints() bool { return a.assign.GetCheckpointsEnabled() }

// run lives the attempt to its end.
func (a *attempt) run(ctx context.Context) {
	a.log.Info("assigned", "splits", len(a.splits), "restored", a.assign.GetRestoredCheckpointId())
	if a.reports {
		a.log.Warn("attempts have ended without progress; to find a record that ends them, this one is slow for a minute")
	}
	a.memory = a.slot.cfg.Memory.Open(a.slot.cfg.JobID, budget.WorkingCopies)
	defer a.memory.Close()
	a.evict()
	err := a.guarded(ctx)
	a.stop()
	var f *failure
	switch {
	case errors.Is(err, errOver):
		a.log.Info("the attempt is over")
	case errors.Is(err, errFinished):
		a.slot.lastFinished = a.id
		a.slot.session.release(a.id)
		a.log.Info("finished")
	case errors.Is(err, errDrain):
		a.drain()
	case errors.As(err, &f):
		a.fail(ctx, f)
	default:
		a.fail(ctx, internalFailure(err))
	}
	a.phase = phaseEnded
}

// guarded turns panics into failures: one bad record must not end the process
// and its other slots.
func (a *attempt) guarded(ctx context.Context) (err error) {
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		f := panicFailure(r, debug.Stack())
		if a.userCode && a.inRecords {
			f.err = a.blame(f.err, f.metadata["stack"])
			maps.Copy(f.metadata, userFailure(f.err).metadata)
		}
		if !a.userCode {
			f.class = holdfastv1.FailureClass_FAILURE_CLASS_INTERNAL
			f.reason = holdfastv1.ErrorReason_ERROR_REASON_INTERNAL
		}
		err = f
	}()
	a.ctx = ctx
	if c := clock.Of(ctx); c != nil {
		a.store.SetClock(c.Now)
		c.Notify(a.ring)
	}
	a.userCode = true
	a.task, err = a.slot.cfg.Program.NewTask(&Runtime{a})
	a.userCode = false
	a.restored = nil // the task has it
	if a.noteCancellation(); a.stopped != nil {
		return a.stopped
	}
	if err != nil {
		return userFailure(err)
	}
	a.beginTime()
	if len(a.edges) > 0 {
		a.poller = startInputs(ctx, a)
		a.slot.session.progress.begin(a.id, nil, nil)
	} else {
		src := a.slot.cfg.Sources[a.assign.GetOperatorUid()]
		if src == nil {
			return internalFailure(errors.New("this program has no source " + a.assign.GetOperatorUid()))
		}
		a.poller = startPoller(ctx, a, src)
	}
	a.slowTimer = time.AfterFunc(time.Hour, func() {
		a.slow.Store(true)
		a.slot.inbox.poke()
	})
	defer a.slowTimer.Stop()
	defer a.stopAlarm()
	return a.loop(ctx)
}

// stop ends the source and the user code. The reader closes in the background:
// nothing that it still reads is looked at.
func (a *attempt) stop() {
	a.slot.session.progress.end()
	a.user.release()
	if a.poller != nil {
		a.poller.cancel()
	}
	if a.task == nil {
		return
	}
	defer func() {
		if r := recover(); r != nil {
			a.log.Error("Close panicked", "panic", r)
		}
	}()
	if err := a.task.Close(); err != nil {
		a.log.Error("Close failed", "error", err)
	}
}

// loop waits for what comes next: a message, a batch, or the time to flush.
func (a *attempt) loop(ctx context.Context) error {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		if err := a.attend(ctx); err != nil {
			return err
		}
		if err := a.settle(ctx); err != nil {
			return err
		}
		if err := a.passTime(ctx); err != nil {
			return err
		}
		select {
		case p := <-a.batches():
			if err := a.handlePolled(ctx, p); err != nil {
				return err
			}
			continue
		default: // nothing to do for now
			a.sendOutput()
			if a.batches() != nil { // who takes no records does not learn that there are none
				a.time.source.starved = a.poller.usable
			}
			a.tellTimes(false)
		}
		a.shareTotals()
		timer.Reset(min(a.shrinkWhileIdle(), until(a.flushTime()), until(a.timesDue()), until(a.totalsDue())))
		var p *polled
		a.slot.session.progress.turn(a.waitsFor())
		select {
		case <-a.slot.inbox.wake:
		case <-timer.C:
		case p = <-a.batches():
		}
		a.slot.session.progress.turn(busy)
		if p != nil {
			if err := a.handlePolled(ctx, p); err != nil {
				return err
			}
		}
	}
}

// until is how long a wait for something may take that may not be due at any time.
func until(due time.Time, ok bool) time.Duration {
	if !ok {
		return time.Hour
	}
	return time.Until(due)
}

// batches is where the next batch comes from, nil while none may be begun.
func (a *attempt) batches() chan *polled {
	if a.throttled() || a.time.source.paused {
		return nil
	}
	return a.poller.full
}

// throttled: no further record may be processed, or may change anything before
// some of what changed has left.
func (a *attempt) throttled() bool { return a.awaitsTime() || a.holdsBack() }

// holdsBack is throttled for timers, which may fire where records wait for the time.
func (a *attempt) holdsBack() bool {
	return a.halts() || a.sinksFull() || a.outputFull() || a.store.UnflushedBytes() >= a.dirtyBytes || !a.checkpoints() && a.flushing
}

// flushTime is when the oldest change gets too old.
func (a *attempt) flushTime() (time.Time, bool) {
	if a.dirtySince.IsZero() || a.flushing || a.seal != nil {
		return time.Time{}, false
	}
	return a.dirtySince.Add(a.flushDelay()), true
}

// flushDelay is how old the oldest change may get. With checkpoints nobody waits for it: it
// keeps the work of a long interval from coming all at once, and must not do that of a short
// one twice.
func (a *attempt) flushDelay() time.Duration {
	if a.checkpoints() {
		return 5 * a.slot.cfg.FlushDelay
	}
	return a.slot.cfg.FlushDelay
}

// fail stops the attempt for the host too. The message must arrive under a token
// that is current, so a broken stream is waited for (rule 8.1).
func (a *attempt) fail(ctx context.Context, f *failure) {
	a.log.Error("the attempt failed", "class", f.class, "reason", ReasonName(f.reason), "error", f.err)
	a.slot.cfg.Failed()
	a.outputs = nil
	if a.phase != phaseEnded {
		a.phase = phaseFailed
	}
	for a.phase != phaseEnded {
		m := f.message(a.token)
		if a.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Failed{Failed: m}}) {
			a.slot.lastFailed = &failedAttempt{attempt: a.id, message: m}
			a.slot.session.release(a.id)
			return
		}
		if err := a.wait(ctx); err != nil {
			return
		}
	}
}

// drain gives what was done a moment to become durable and visible (rule 8.3).
func (a *attempt) drain() {
	ctx, cancel := context.WithTimeout(context.Background(), a.slot.drainWithin)
	defer cancel()
	err := a.endBatch(ctx)
	for err == nil && len(a.outputs) > 0 {
		err = a.wait(ctx)
	}
	if err == nil {
		err = a.settleSinks(ctx)
	}
	if err != nil && a.phase != phaseEnded {
		a.log.Warn("stopping without the last acknowledgements", "error", err)
	}
}

func (a *attempt) send(m *holdfastv1.OperatorMessage) bool {
	return a.slot.session.send(a.gen, m)
}

// outputFull tells that no further record may be processed before the host keeps more of
// what was put out (rule 12.3). There is room for one batch of each sink beyond what is
// sent, so that what is put out can always be sent at a barrier; where the window has no
// room for that, a record begins when nothing of those before it is left to be answered.
func (a *attempt) outputFull() bool {
	p := &a.published
	if len(p.outputs) == 0 {
		return false
	}
	inFlight := int(p.sent - p.kept)
	if inFlight+len(p.outputs) <= a.slot.limits.outputsInFlight {
		return false
	}
	return inFlight > 0 || slices.ContainsFunc(p.outputs, func(o *SinkOutput) bool { return o.batch.records() > 0 })
}
