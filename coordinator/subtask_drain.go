package coordinator

import (
	"slices"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// When a node stops, attempts that are tied to their streams leave the node at a checkpoint. Such an attempt and its region pause
// at the barrier, and the entry that completes the checkpoint ends the paused attempts. The next attempt therefore processes no
// record twice. This needs cluster version 7. From version 8, subtasks that the driver moves to another node or process leave in
// the same way.

// LeavesAtCheckpoint reports whether a node that is shutting down should keep running a subtask's attempt until the next
// checkpoint.
func (view *View) LeavesAtCheckpoint(ref SubtaskRef) bool {
	j := ref.Job
	return view.Has(feature.Draining) && CheckpointsEnabled(j) && !Resumable(ref) && !OutputBacklog(j) &&
		j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING && ref.Subtask.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
}

// markLeaving notes which attempts end with the checkpoint that has just begun.
func (m *Machine) markLeaving(j jobState, c *internalv1.BeginCheckpoint) {
	mayMove := m.Has(feature.PlannedMoves) && j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		stops := slices.Contains(c.StoppingNodeIds, st.NodeId) && m.LeavesAtCheckpoint(SubtaskRef{j, v, st})
		moves := mayMove && slices.Contains(c.MovingSubtaskIds, st.Id) && st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
		if st.LeavesAt == j.Pending.Id || !stops && !moves {
			return
		}
		st.LeavesAt = j.Pending.Id
		ForRegion(j, v, func(_ vertexState, other subtaskState) { other.LeavesAt = j.Pending.Id })
	})
}

// anyLeavesAt reports whether any attempt ends with the given checkpoint.
func anyLeavesAt(j jobState, checkpoint uint64) (found bool) {
	ForSubtasks(j, func(_ vertexState, st subtaskState) { found = found || st.LeavesAt == checkpoint })
	return found
}

// thenOf returns what a subtask must do after the barrier of the pending checkpoint.
func thenOf(j jobState, st subtaskState) holdfastv1.BarrierThen {
	if st.LeavesAt == j.Pending.Id {
		return holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND
	}
	return j.Pending.Then
}

// endLeaving ends the attempts that are paused at a checkpoint which this entry has completed. They do not count as failed, and
// wait to be assigned again.
func (m *Machine) endLeaving(index uint64) {
	for _, j := range m.drained {
		if !Assignable(j.Status) {
			continue
		}
		done := FinishedForGood(j)
		moved := completedCheckpoint(j).GetTrigger() == holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_PERIODIC
		ForSubtasks(j, func(v vertexState, st subtaskState) {
			if st.LeavesAt == j.LatestCompleted && st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED && !done(v, st) {
				m.fence(index, st, holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING)
				st.Moved = moved
			}
		})
		m.settleStatus(j)
		m.touch(j)
	}
	m.drained = nil
}
