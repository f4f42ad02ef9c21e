package coordinator

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Rules returns the access rules, or nil if none were ever set. The state machine only stores the rules. The caller must not change
// the message, but may keep a reference to it, because every change to the rules creates a new message.
func (view *View) Rules() *holdfastv1.Rules { return view.rules }

// applySetRules replaces the access rules, unless the stored rules have changed since the proposer authorized the request.
func (m *Machine) applySetRules(c *internalv1.SetRules) *internalv1.CommandResult {
	key := requestKey("rules", "", c.RequestId)
	if r := m.keptResult(key); r != nil {
		return r
	}
	if now := m.rules.GetRevision(); c.Rules == nil || c.Rules.Revision != now {
		return refusal(notApplied(holdfastv1.ErrorReason_ERROR_REASON_RULES_CHANGED,
			fmt.Sprintf("the request replaces revision %d of the rules, but the cluster has revision %d; read them again", c.Rules.GetRevision(), now)))
	}
	m.rules = proto.CloneOf(c.Rules)
	m.rules.Revision++
	res := &internalv1.CommandResult{}
	m.keepResult(key, "", res)
	return res
}

// NameOf returns the name of the job with this id or name. For an unknown job it returns `job` unchanged.
func (view *View) NameOf(job string) (name string, known bool) {
	if j := view.byID[job]; j != nil {
		return j.Spec.Name, true
	}
	return job, view.byName[job] != nil
}

// JobsOfProcess returns the name of the job for each subtask that the given process holds. A name may therefore appear more than
// once.
func (view *View) JobsOfProcess(id string) (names []string) {
	for _, j := range view.jobs {
		ForSubtasks(j, func(_ vertexState, st subtaskState) {
			if st.ProcessId == id && !Ended(j.Status) {
				names = append(names, j.Spec.Name)
			}
		})
	}
	return names
}
