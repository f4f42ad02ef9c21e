//go:build full

package protocol

import (
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// operatorState returns the descriptor of the operator state, nil if there is none.
func (r *rig) operatorState() *holdfastv1.OperatorStateDescriptor {
	for _, op := range r.spec.GetOperators() {
		for _, d := range op.GetOperatorStates() {
			return d
		}
	}
	return nil
}

// checkOperatorStates: the content of each operator state is that of the records before
// positions, and nothing else is there.
func (r *rig) checkOperatorStates(rule string, positions []*holdfastv1.Position, states []*holdfastv1.OperatorState) {
	r.t.Helper()
	d := r.operatorState()
	if d == nil {
		if len(states) > 0 {
			r.fail(rule, "there are operator states, and the job has none: %v", states)
		}
		return
	}
	if len(states) != 1 || states[0].GetOperatorUid() != "counter" || states[0].GetStateName() != d.GetName() {
		r.fail(rule, "the operator states are %v, want %q of counter once", states, d.GetName())
	}
	n := 0
	for _, records := range r.counted(positions) {
		n += len(records)
	}
	if got := states[0].GetContent(); string(got) != string(elements(n)) {
		r.fail(rule, "the operator state has %d bytes, and the %d records before %v make %d: %x", len(got), n, offsets(positions), len(elements(n)), got)
	}
}

// sendOperatorState sends what the attempt begins with, in as many pieces as Assign says.
func (r *rig) sendOperatorState(a *holdfastv1.Assign) {
	content, pieces := elements(len(r.begin.counted)), int(a.GetOperatorStateMessages())
	for i := range pieces {
		piece := content[len(content)*i/pieces : len(content)*(i+1)/pieces]
		r.stream.Restored(r.token, &holdfastv1.OperatorState{OperatorUid: "counter", StateName: r.operatorState().GetName(), Content: piece})
	}
}
