package stream

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/hosting"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// openState opens an attempt's state in a backend on this host. The caller holds mu.
func (x *session) openState(f facts) {
	if id := f.assign.RestoredCheckpointId; id != 0 {
		x.log.Info("restoring the state of a subtask", "token", f.subtask.Token, "subtask", f.assign.SubtaskIndex, "checkpoint", id)
	}
	x.prepare(f, func(ctx context.Context) (*hosting.State, error) {
		return x.s.cfg.States.Open(ctx, f.subtask.ID, f.subtask.Token)
	})
}

// loadState starts an attempt from a snapshot, by loading the snapshot's state into the log. The caller holds mu.
func (x *session) loadState(f facts) {
	x.log.Info("loading the state of a subtask into the log", "token", f.subtask.Token, "subtask", f.assign.SubtaskIndex, "checkpoint", f.assign.RestoredCheckpointId)
	x.prepare(f, func(ctx context.Context) (*hosting.State, error) {
		return nil, x.s.cfg.States.FillLog(ctx, x.log, f.subtask.ID, f.subtask.Token)
	})
}

// prepare readies a new attempt in the background, and then sends the attempt to the client. prepare opens the keyed state by
// calling `load`, and reads the operator state. `load` returns the state on this host, or nil if the state is in the log. The
// caller holds mu.
func (x *session) prepare(f facts, load func(ctx context.Context) (*hosting.State, error)) {
	x.hold.opening, x.hold.restore = true, storage.NewMeter()
	token, ctx := x.hold.token, storage.WithMeter(x.hold.ctx, x.hold.restore)
	x.node.Go(func() {
		state, err := load(ctx)
		if err == nil {
			f.restored, err = x.operatorState(ctx, f, token)
		}
		if err == nil {
			f.inFlight, err = x.restoredInFlight(ctx, f, token)
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		if !x.has(token) {
			if state != nil {
				go x.s.cfg.States.LetGo(state, token)
			}
			return
		}
		if state != nil {
			x.hold.state = &hostState{session: x, state: state} // even if the attempt has ended, so that `drop` releases the state
		}
		if err != nil {
			x.openFailed(ctx, token, err)
			return
		}
		x.hold.opening = false
		x.assigned(f)
	})
}

// piecedValueBytes is the size limit of a value that a client sends in several pieces (docs/internals/protocol.md, 5.14).
const piecedValueBytes = 16 << 20

// `assigned` hands an attempt to the client. The caller holds mu.
func (x *session) assigned(f facts) {
	f.assign.OperatorStateMessages = uint32(len(f.restored))
	if _, onHost := x.hold.state.(*hostState); onHost && f.assign.CheckpointsEnabled && x.divides() {
		f.assign.PiecedValueBytes = piecedValueBytes
	}
	x.hold.begunMs = x.node.Now().UnixMilli()
	x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Assign{Assign: f.assign}})
	for _, r := range f.restored {
		x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_RestoredOperatorState{RestoredOperatorState: r}})
	}
	if e := x.hold.edges; e != nil {
		e.port.Restore(f.inFlight)
		e.port.Begin()
	}
	x.hold.time.started(f.assign.RestoredCheckpointId != 0)
	x.log.Info("assigned", "token", x.hold.token, "subtask", f.assign.SubtaskIndex, "restored_checkpoint", f.assign.RestoredCheckpointId)
	x.poke() // barriers have waited
}

// openFailed records in the log that the attempt cannot begin. The caller holds mu.
func (x *session) openFailed(ctx context.Context, token uint64, err error) {
	e := hosting.FailureOf(err)
	if ctx.Err() != nil || e == nil {
		return // `follow` tells the client what happened to the attempt
	}
	if to := (hosting.Elsewhere{}); errors.As(err, &to) {
		x.moves.sendAway(to.Address, "this node cannot read the snapshot that the subtask begins with")
	}
	x.log.Error("an attempt cannot begin", "token", token, "err", e.Message)
	x.failAttempt(x.hold, holdfastv1.FailureClass_FAILURE_CLASS_EXTERNAL, e)
}

// failAttempt records a host-side failure in the log as a failure of the attempt.
func (x *session) failAttempt(h held, class holdfastv1.FailureClass, e *holdfastv1.Error) {
	x.submit(&internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{
		SubtaskId: h.subtask, FencingToken: h.token, FailureClass: class, Error: failure.Clip(e), TimeMs: x.node.Now().UnixMilli(), Jitter: link.Jitter(),
	}}})
}

// refuse fails an attempt because of an unacceptable frame, and tells the client. The caller holds mu.
func (x *session) refuse(h held, seq uint64, e *holdfastv1.Error) {
	x.log.Error("a frame was refused", "token", h.token, "seq", seq, "reason", coordinator.ReasonName(e.Reason))
	x.failAttempt(h, holdfastv1.FailureClass_FAILURE_CLASS_INTERNAL, e)
	x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Refused{Refused: &holdfastv1.Refused{
		FencingToken: h.token, Seq: seq, Error: e}}})
	x.drop()
}
