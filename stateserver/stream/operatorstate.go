package stream

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/hosting"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// The operator state of a chain lives in the worker process that runs the chain. The state only passes through the host, on the way
// into an ack and on the way back to the next attempt.

// takeOperatorState validates the operator state in a frame. A returned error ends the stream. State that is merely too large is
// not an error, but makes the host decline the checkpoint. The caller holds mu.
func (x *session) takeOperatorState(frame string, states []*holdfastv1.OperatorState, declined *holdfastv1.Error) (p hosting.OperatorStatePart, e *holdfastv1.Error) {
	if declined != nil {
		return hosting.OperatorStatePart{Declined: failure.Clip(declined)}, nil
	}
	declared := x.hold.shape.operatorStates
	if len(declared) == 0 && len(states) == 0 {
		return p, nil
	}
	packed, problem := coordinator.PackOperatorStates(declared, states)
	if problem != "" {
		return p, failure.Violation("6.9", frame+": "+problem)
	}
	if n, limit := coordinator.OperatorStateBytes(states), int(x.limits.OperatorStateBytes); n > limit {
		return hosting.OperatorStatePart{Declined: coordinator.OperatorStateTooLarge(n, limit)}, nil
	}
	return hosting.OperatorStatePart{Packed: packed}, nil
}

// fitsEntry checks that a command with operator state of the memory backend fits into a log entry. With long names and many
// positions, the command may not fit even though the state is within its limit.
func fitsEntry(c proto.Message) *holdfastv1.Error {
	n, limit := proto.Size(c), raftstore.MaxPayload-link.CommandOverheadBytes
	if n <= limit {
		return nil
	}
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE,
		fmt.Sprintf("the operator state and the positions of a subtask have %d bytes, at most %d fit into one entry of the log; keep less, use shorter names or another state backend", n, limit))
}

// operatorState reads the operator state that an attempt starts with, and returns that state as messages.
func (x *session) operatorState(ctx context.Context, f facts, token uint64) ([]*holdfastv1.RestoredOperatorState, error) {
	if len(f.operatorStates) == 0 || f.assign.RestoredCheckpointId == 0 {
		return nil, nil
	}
	states, err := x.s.cfg.States.OperatorState(ctx, x.log, f.subtask.ID, token)
	if err != nil {
		return nil, err
	}
	return restoredMessages(token, states), nil
}

// restoredBytes is the approximate size of the contents of one RestoredOperatorState.
const restoredBytes = 1 << 20

// restoredMessages splits the contents of operator states into messages. Content that does not fit into one message continues in
// the next.
func restoredMessages(token uint64, states []*holdfastv1.OperatorState) (out []*holdfastv1.RestoredOperatorState) {
	room := 0
	for _, s := range states {
		for rest := s.Content; len(rest) > 0; {
			if room == 0 {
				out = append(out, &holdfastv1.RestoredOperatorState{FencingToken: token})
				room = restoredBytes
			}
			n := min(len(rest), room)
			m := out[len(out)-1]
			m.States = append(m.States, &holdfastv1.OperatorState{OperatorUid: s.OperatorUid, StateName: s.StateName, Content: rest[:n]})
			rest, room = rest[n:], room-n
		}
	}
	return out
}

// inlineHandles returns the inline parts of an ack for the memory backend.
func inlineHandles(p hosting.OperatorStatePart) []*holdfastv1.StateHandle {
	if p.Packed == nil {
		return nil
	}
	return []*holdfastv1.StateHandle{coordinator.InlineOperatorState(p.Packed)}
}

// putInFlight adds the subtask's in-flight records to an ack of the memory backend. It does not block: the limit in
// PendingView.InFlight ensures that all those records have already arrived. The caller holds mu.
func (x logState) putInFlight(r *internalv1.Ready) *holdfastv1.Error {
	wait := x.hold.edges.inFlight(r.CheckpointId)
	if wait == nil || r.Declined != nil {
		return nil
	}
	f, err := wait(x.hold.ctx)
	if err != nil || len(f.Records) == 0 {
		return nil // the attempt has ended, or nothing is in flight
	}
	packed, err := proto.Marshal(f)
	if err != nil {
		return failure.FromStore(err)
	}
	r.Handles = append(r.Handles, coordinator.InlineInFlight(packed))
	return fitsEntry(r)
}

// putInto adds the operator state part, or the reason why there is none, to an ack of the memory backend.
func putInto(r *internalv1.Ready, p hosting.OperatorStatePart) {
	r.Handles, r.Declined, r.Jitter = inlineHandles(p), p.Declined, link.Jitter()
	if p.Packed == nil {
		return
	}
	if e := fitsEntry(r); e != nil {
		r.Handles, r.Declined = nil, e
	}
}
