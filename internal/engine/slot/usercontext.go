package slot

import (
	"context"
	"time"
)

// userContext is the context that user code passes to its own calls.
type userContext struct {
	// `assigned` is done when the host has taken the attempt away.
	assigned context.Context
	// ctx and `cancel` are nil until user code asks for the context.
	ctx    context.Context
	cancel context.CancelFunc
}

func (u *userContext) release() {
	if u.cancel != nil {
		u.cancel()
	}
}

// Context returns a context that is cancelled when the attempt ends. A process that is told to stop first gets a moment
// to finish the current record (rule 8.3).
func (rt *Runtime) Context() context.Context {
	u := &rt.a.user
	if u.ctx == nil {
		ctx, cancel := context.WithCancel(u.assigned)
		grace := rt.a.slot.drainWithin
		stop := context.AfterFunc(rt.a.ctx, func() { time.AfterFunc(grace, cancel) })
		u.ctx, u.cancel = ctx, func() { stop(); cancel() }
	}
	return u.ctx
}

// noteCancellation is called after user code has returned. If the code's context was cancelled while the code ran, the attempt ends
// and the code's effects are discarded. The record is thus neither skipped as a bad record, nor kept with a result that the code
// made up for a cancelled call.
func (a *attempt) noteCancellation() {
	if a.user.ctx != nil && a.stopped == nil && a.user.ctx.Err() != nil {
		a.log.Info("the context of user code was cancelled")
		a.stopped = a.end()
	}
}
