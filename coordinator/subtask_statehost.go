package coordinator

import (
	"fmt"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// In a job without checkpoints, state that a backend keeps on hosts exists in only one node process: the subtask's home. The first
// assignment chooses the home. The home is lost only if that process ends or stays silent. The job is then suspended, because it
// must never continue with part of its state missing.

// HasHome reports whether the subtasks of a job are tied to the nodes that hold their state, because the job has no checkpoints.
func HasHome(j jobState) bool { return OnHost(j) && !CheckpointsEnabled(j) }

// checkHome refuses an assignment to a process that is gone or is not the subtask's home.
func (m *Machine) checkHome(ref SubtaskRef, t *internalv1.AssignTarget) *holdfastv1.Error {
	if !OnHost(ref.Job) {
		return nil
	}
	if n := m.NodeRecord(t.NodeId); n == nil || n.Incarnation != t.Incarnation {
		return notApplied(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "the process of the node is not the one that is registered", "node", t.NodeId)
	}
	if st := ref.Subtask; HasHome(ref.Job) && !IsHome(st, t.NodeId, t.Incarnation) {
		return notApplied(holdfastv1.ErrorReason_ERROR_REASON_FENCED,
			fmt.Sprintf("the state of subtask %d of %q is on node %s", st.Index, ref.Vertex.OperatorUid, m.NodeName(st.HomeNodeId)), "node", st.HomeNodeId)
	}
	return nil
}

// makeHome makes the target of a subtask's first assignment the subtask's home.
func makeHome(index uint64, ref SubtaskRef, t *internalv1.AssignTarget) {
	if st := ref.Subtask; HasHome(ref.Job) && st.HomeNodeId == "" {
		st.HomeNodeId, st.HomeIncarnation, st.HomeOrigin = t.NodeId, t.Incarnation, index
	}
}

// applyLoseHost records that a node process has been silent for too long. A delayed entry does not affect homes that were created
// after the entry was proposed.
func (m *Machine) applyLoseHost(index uint64, c *internalv1.LoseHost) *internalv1.CommandResult {
	found := m.loseHomes(index, c.TimeMs, c.Error, func(st subtaskState) bool {
		return st.HomeNodeId == c.NodeId && st.HomeIncarnation == c.Incarnation && st.HomeOrigin <= c.Through
	})
	if !found {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "no subtask has its state there"))
	}
	return &internalv1.CommandResult{}
}

// loseHomes marks each home that satisfies `match` as lost. It fences the subtask of that home, and suspends the subtask's job
// regardless of the job's status.
func (m *Machine) loseHomes(index uint64, timeMs int64, why *holdfastv1.Error, match func(subtaskState) bool) (found bool) {
	for _, j := range m.jobs {
		if Ended(j.Status) || !HasHome(j) {
			continue
		}
		lost, done := false, FinishedForGood(j)
		ForSubtasks(j, func(v vertexState, st subtaskState) {
			if st.HomeNodeId == "" || st.HomeLost || done(v, st) || !match(st) {
				return
			}
			st.HomeLost, lost = true, true
			m.remember(SubtaskRef{j, v, st}, why, holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST, timeMs)
		})
		if lost && j.Status != holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
			m.suspend(index, j, nil, why)
		}
		found = found || lost
	}
	return found
}

func processGone(was *internalv1.Node) *holdfastv1.Error {
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST,
		fmt.Sprintf("the process of node %s that had the state is gone, and the job runs without checkpoints", was.GetName()),
		"node", was.GetNodeId(), "incarnation", was.GetIncarnation())
}

func anyLost(j jobState) (found bool) {
	ForSubtasks(j, func(_ vertexState, st subtaskState) { found = found || st.HomeLost })
	return found
}

// stateGone returns the error that refuses to resume a job whose state is lost.
func stateGone(j jobState) *holdfastv1.Error {
	what := ""
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		if st.HomeLost && what == "" {
			what = fmt.Sprintf("subtask %d of %q", st.Index, v.OperatorUid)
		}
	})
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST,
		fmt.Sprintf("the state of %s is lost; `holdfast resume --accept-gap` resumes job %q with that state empty", what, j.Spec.Name))
}

// forgetLost lets subtasks whose state is lost start with empty state on any node.
func forgetLost(j jobState) {
	ForSubtasks(j, func(_ vertexState, st subtaskState) {
		if st.HomeLost {
			st.HomeNodeId, st.HomeIncarnation, st.HomeOrigin, st.HomeLost, st.StandsAt = "", "", 0, false, 0
		}
	})
}

// Home is the node process that holds a subtask's state in a job without checkpoints.
type Home struct {
	NodeID, Incarnation string
	// Origin is the index of the Assign that created the home. State that a host keeps from another origin is useless.
	Origin uint64
	Lost   bool
}

// HomeElsewhere returns the client address of another node to which an idle stream of the job should move. That node holds the only
// copy of the state of a waiting subtask that the stream could run.
func (view *View) HomeElsewhere(jobID, nodeID string, operatorUIDs []string) (address string, ok bool) {
	j := view.byID[jobID]
	if j == nil || !HasHome(j) || !Assignable(j.Status) {
		return "", false
	}
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		waits := st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING || st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED
		if !waits || ok || v.Region != 0 || !RunsAll(operatorUIDs, v.Chain) {
			return
		}
		if n := view.NodeRecord(st.HomeNodeId); n != nil && n.Incarnation == st.HomeIncarnation && view.leadsAway(n, nodeID) {
			address, ok = n.ClientAddress, true
		}
	})
	return address, ok
}

// leadsAway reports whether a client of the node `from` would reach a different node by dialing the client address of `to`. The
// client might not, because many agents share the same loopback address.
func (view *View) leadsAway(to *internalv1.Node, from string) bool {
	own := view.NodeRecord(from)
	return to.NodeId != from && (own == nil || own.ClientAddress != to.ClientAddress)
}

// HomesOfRegions locates the state of waiting subtasks that must start together. `here` is the number of subtasks whose state is on
// the given node. `elsewhere` lists the client addresses of the other nodes, with one element for each stream that is needed there.
func (view *View) HomesOfRegions(jobID, nodeID string) (here int, elsewhere []string) {
	j := view.byID[jobID]
	if j == nil || !HasHome(j) || !Assignable(j.Status) {
		return 0, nil
	}
	done := FinishedForGood(j)
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		if v.Region == 0 || st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || done(v, st) {
			return
		}
		switch n := view.NodeRecord(st.HomeNodeId); {
		case n == nil || n.Incarnation != st.HomeIncarnation:
		case n.NodeId == nodeID:
			here++
		case view.leadsAway(n, nodeID):
			elsewhere = append(elsewhere, n.ClientAddress)
		}
	})
	return here, elsewhere
}

// IsHome reports whether a node process may run a subtask of a job without checkpoints. Only the process that holds the subtask's
// state may do so. If there is no state yet, any process may.
func IsHome(st subtaskState, node, incarnation string) bool {
	return st.HomeNodeId == "" || !st.HomeLost && st.HomeNodeId == node && st.HomeIncarnation == incarnation
}
