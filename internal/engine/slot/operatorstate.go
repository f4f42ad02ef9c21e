package slot

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// operatorSnapshot holds the operator state at a cut, or the error that prevented taking the snapshot.
type operatorSnapshot struct {
	states   []*holdfastv1.OperatorState
	declined *holdfastv1.Error
}

// operatorSnapshot captures the current operator state for a checkpoint or, if checkpoint is 0, for the end of the source (rules
// 6.9 and 6.10).
func (a *attempt) operatorSnapshot(checkpoint uint64) operatorSnapshot {
	a.userCode = true
	states, err := a.task.Snapshot(checkpoint)
	a.userCode = false
	if err != nil {
		a.log.Warn("the operator state could not be taken", "checkpoint", checkpoint, "error", err)
		return operatorSnapshot{declined: newError(holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, err.Error(), withStack(nil, err))}
	}
	if a.source.kept {
		states = append(states, a.source.snapshot(a.assign.GetOperatorUid()))
	}
	size := 0
	for _, s := range states {
		size += len(s.GetContent())
	}
	if limit := a.slot.limits.operatorState; size > limit {
		e := newError(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, fmt.Sprintf(
			"the operator state of a subtask has %d bytes, at most %d are allowed: keep less, or move data that grows to keyed state (the state backend memory allows the least)",
			size, limit), nil)
		a.log.Warn("the operator state is too large", "checkpoint", checkpoint, "bytes", size, "limit", limit)
		return operatorSnapshot{declined: e}
	}
	return operatorSnapshot{states: states}
}

// `assigning` holds an Assign that waits for RestoredOperatorState messages (rule 4.6).
type assigning struct {
	msg      *holdfastv1.HostMessage
	assign   *holdfastv1.Assign
	messages uint32
	states   []*holdfastv1.OperatorState
}

// `assigned` handles an Assign. The slot does not hold the attempt until all of the attempt's operator state has arrived. If the
// stream breaks before that, there is nothing to resume.
func (r *reader) assigned(msg *holdfastv1.HostMessage, a *holdfastv1.Assign) {
	r.assigning = &assigning{msg: msg, assign: a}
	r.inputs = newInputs(a.GetFencingToken())
	r.inputs.moved = len(a.GetInputs()) > 0
	r.begin()
}

// `restored` receives a part of the operator state for the newest assignment.
func (r *reader) restored(m *holdfastv1.RestoredOperatorState) {
	g := r.assigning
	if g == nil || g.assign.GetFencingToken() != m.GetFencingToken() {
		return
	}
	g.messages++
	g.states = append(g.states, m.GetStates()...)
	r.begin()
}

// `begin` passes the assignment on once all of the attempt's operator state has arrived.
func (r *reader) begin() {
	g := r.assigning
	if g.messages < g.assign.GetOperatorStateMessages() {
		return
	}
	r.assigning = nil
	bound := len(g.assign.GetSinks())+len(g.assign.GetInputs())+len(g.assign.GetOutputs()) > 0
	r.session.hold(g.assign.GetAttempt(), g.assign.GetFencingToken(), bound)
	r.session.inbox.put(event{gen: r.gen, msg: g.msg, restored: g.states, inputs: r.inputs})
}
