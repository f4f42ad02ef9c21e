package slot

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A `getter` asks the host for state, one Get at a time.
type getter struct {
	link  *uplink
	store *workingcopy.Store
	// `open` is nil between two Gets.
	open   *openGet
	lastID uint64
}

// openGet is the Get that awaits its answer.
type openGet struct {
	id      uint64
	request *workingcopy.Request
	// `timers` is set instead of `request` if the Get asks for due timers.
	timers                timerQuestion
	byHostClock, answered bool
}

// `fetch` requests every missing key and waits for the answers. No record is processed meanwhile, so no key is processed while a
// Get for that key is pending (rule 5.3). Between records, barriers are still answered.
func (a *attempt) fetch(ctx context.Context, wait func(context.Context) error) error {
	for {
		l := a.slot.limits
		// The keys may fill half of a message, which leaves room for the framing.
		request := a.store.NextRequest(l.getKeys, l.message/2)
		if request == nil && !a.store.Waiting() {
			return nil
		}
		if request == nil {
			// Changes to these keys are in flight. Wait until the changes are acknowledged.
			if err := wait(ctx); err != nil {
				return err
			}
			continue
		}
		a.gets.open = &openGet{request: request}
		a.gets.ask()
		for !request.Done() {
			if err := wait(ctx); err != nil {
				return err
			}
		}
		a.gets.open = nil // repeated Values must not count as an answer (rule 5.3)
	}
}

// `ask` sends the open Get with a new number, so that a late answer to an earlier Get cannot be mistaken for the answer to this
// one.
func (g *getter) ask() {
	g.lastID++
	g.open.id = g.lastID
	sections := g.open.sections()
	g.link.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Get{Get: &holdfastv1.Get{
		FencingToken: g.link.token, RequestId: g.open.id, Sections: sections,
	}}})
}

func (g *openGet) sections() []*holdfastv1.KeySection {
	if g.timers == nil {
		return g.request.Sections()
	}
	q := g.timers.Question()
	if g.byHostClock {
		q.Due.UntilMs = nil
	}
	return []*holdfastv1.KeySection{q}
}

// `answer` fills the entries that are waiting for the Values message v (rule 5.2).
func (g *getter) answer(v *holdfastv1.Values) error {
	if g.open == nil || v.GetRequestId() != g.open.id {
		return nil
	}
	g.store.SetTime(v.GetTimeMs())
	if g.open.timers != nil {
		if err := g.open.dueTimers(v, v.GetTimeMs()); err != nil {
			return internalFailure(err)
		}
		return nil
	}
	if err := g.open.request.Fill(v); err != nil {
		return internalFailure(err)
	}
	return nil
}

// fetchInRecord is like `fetch`, but is called in the middle of a record.
func (a *attempt) fetchInRecord() error {
	return a.inRecord(func(ctx context.Context) error { return a.fetch(ctx, a.waitInRecord) })
}

// inRecord runs `ask`, which waits for the host, in the middle of a record. Events that must be handled between two records are
// deferred. If the process is shutting down, user code gets a moment to finish the current record (rule 8.3).
func (a *attempt) inRecord(ask func(context.Context) error) error {
	if a.stopped != nil {
		return a.stopped
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(a.ctx))
	defer cancel()
	defer context.AfterFunc(a.ctx, func() { time.AfterFunc(a.slot.drainWithin, cancel) })()
	return a.endWaitInRecord(ask(ctx))
}

// Pause waits in the middle of a record. An error means that the attempt was taken away or told to stop meanwhile.
func (rt *Runtime) Pause(d time.Duration) error {
	a := rt.a
	a.userCode = false
	defer func() { a.userCode = true }()
	a.slot.session.progress.turn(backpressured)
	defer a.slot.session.progress.turn(busy)
	ctx, cancel := context.WithTimeout(a.ctx, d)
	defer cancel()
	err := a.stopped
	for err == nil {
		err = a.waitInRecord(ctx)
	}
	if errors.Is(err, errDrain) && a.ctx.Err() == nil {
		err = nil // the time is up
	}
	return a.endWaitInRecord(err)
}

// endWaitInRecord cleans up after a wait in the middle of a record. err is the result of that wait.
func (a *attempt) endWaitInRecord(err error) error {
	if err != nil {
		// The changes of a half-processed record must not be flushed, whatever interrupted the record.
		a.stopped = err
		if errors.Is(err, errDrain) {
			a.stopped = a.end()
		}
	}
	// Taking messages from the inbox has cleared the attention flag. Set the flag again if the run must end after this record.
	if a.stopped != nil || len(a.deferred) > 0 || len(a.slot.queue) > 0 || a.time.overdue {
		a.slot.inbox.poke()
	}
	return a.stopped
}

// waitInRecord waits for one message and handles it, without affecting the order of records.
func (a *attempt) waitInRecord(ctx context.Context) error {
	for {
		e, ok := a.slot.nextEvent()
		switch {
		case ok && betweenRecords(e):
			a.deferred = append(a.deferred, e)
			continue
		case ok:
			return a.handle(e)
		}
		select {
		case <-a.slot.inbox.wake:
		case <-ctx.Done():
			return errDrain
		}
	}
}

// betweenRecords reports whether an event affects the cut, and so may be handled only between two records.
func betweenRecords(e event) bool {
	if e.msg == nil {
		return false
	}
	switch e.msg.GetMessage().(type) {
	case *holdfastv1.HostMessage_Barrier,
		*holdfastv1.HostMessage_CheckpointAborted,
		*holdfastv1.HostMessage_CheckpointComplete:
		return true
	}
	return false
}
