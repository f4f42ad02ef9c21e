package slot

import (
	"context"

	"github.com/holdfast-io/holdfast/internal/budget"
)

// Room returns how many bytes the working copy may use, and how many it uses.
func (rt *Runtime) Room() (limit, used int) { return rt.a.memory.room, rt.a.store.Bytes() }

// MakeRoom waits in the middle of a record until changes, output and the working copy are within their limits. The caller must not
// hold any entry across the call. It flushes the changes of a part of a record, so it is only for attempts that cannot be resumed.
func (rt *Runtime) MakeRoom() error {
	a := rt.a
	a.userCode = false
	err := a.inRecord(a.makeRoomInRecord)
	a.userCode = true
	return err
}

func (a *attempt) makeRoomInRecord(ctx context.Context) error {
	for {
		if err := a.attendInRecord(); err != nil {
			return err
		}
		if err := a.evict(); err != nil {
			return err
		}
		if a.store.Full() && !a.flusher.active { // only flushed entries can be evicted
			a.flusher.start()
		}
		a.pump()
		if !a.flusher.full() && !a.published.full() && (!a.store.Full() || len(a.link.frames) == 0) {
			return nil
		}
		a.published.send()
		a.slot.session.progress.turn(backpressured)
		err := a.waitInRecord(ctx)
		a.slot.session.progress.turn(busy)
		if err != nil {
			return err
		}
	}
}

// attendInRecord is like `attend`, but defers the events that affect the cut.
func (a *attempt) attendInRecord() error {
	for a.ctx.Err() == nil {
		e, ok := a.slot.nextEvent()
		if !ok {
			return nil
		}
		if betweenRecords(e) {
			a.deferred = append(a.deferred, e)
		} else if err := a.handle(e); err != nil {
			return err
		}
	}
	return errDrain
}

// OpenAccount opens an account for the job in the node's memory budget. It returns nil outside a node.
func (rt *Runtime) OpenAccount(use budget.Use) *budget.Account {
	return rt.a.slot.cfg.Memory.Open(rt.a.slot.cfg.JobID, use)
}
