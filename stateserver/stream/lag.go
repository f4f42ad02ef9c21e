package stream

import (
	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Lag is the number of records that a subtask of a source has yet to process.
type Lag struct {
	JobID, Operator string
	Subtask, Token  uint64
	Records         uint64
}

// keptLag is the newest lag of a subtask. It outlasts the attempt and its stream, because in a crash loop neither exists for long.
type keptLag struct {
	Lag
	attempt uint64
	// `highest` is the highest lag that the attempt has reported since the checkpoint `completed`. A restart reads from that
	// checkpoint again, however far the attempt had read.
	highest, completed uint64
}

// keepLag stores the lag that the client has reported. The caller holds mu.
func (x *session) keepLag(records uint64) {
	hold, h := &x.hold, x.s.sessions
	l := keptLag{Lag{x.jobID, hold.source.operator, hold.subtask, hold.token, records}, hold.attempt, records, hold.barriers.completed}
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.lags[l.Subtask]
	if before.Token > l.Token {
		return
	}
	if hold.checkpoints && before.attempt == l.attempt && before.completed == l.completed {
		l.highest = max(l.highest, before.highest)
	}
	h.lags[l.Subtask] = l
}

// Lags returns the lags of the subtasks that run on this node, or ran here last, and forgets all others. `find` is
// [coordinator.View.Subtask].
func (h *Sessions) Lags(node string, find func(uint64) (coordinator.SubtaskView, bool)) (out []Lag) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, l := range h.lags {
		st, found := find(id)
		moved := st.NodeID != node && st.NodeID != ""
		if !found || moved || coordinator.Ended(st.JobStatus) || st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
			delete(h.lags, id)
			continue
		}
		if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || st.Attempt != l.attempt {
			l.Records = l.highest
		}
		out = append(out, l.Lag)
	}
	return out
}

// forgetLags drops the lags that the leader has found outdated. An attempt on another node can be too short for [Sessions.Lags] to
// notice it, and a sum over the nodes would then count the subtask twice.
func (h *Sessions) forgetLags(outdated []*internalv1.SubtaskLag) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, x := range outdated {
		if h.lags[x.SubtaskId].Token == x.FencingToken {
			delete(h.lags, x.SubtaskId)
		}
	}
}
