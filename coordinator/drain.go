package coordinator

import (
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// An attempt that ends with its stream leaves a node that stops at a checkpoint: it stands still at the cut, with its region, and the entry
// that completes the checkpoint ends it. So the next attempt processes no record again. It came with cluster version 7.
// From version 8 on subtasks that the driver moves to another node or process leave in the same way.

// drainRetry is the least time between two such checkpoints of a job.
const drainRetry = time.Second

// leavesAtCheckpoint tells whether a node that stops should keep the attempt of a subtask until a checkpoint.
func (m *Machine) leavesAtCheckpoint(ref subtaskRef) bool {
	j := ref.job
	return m.Has(feature.Draining) && checkpointsEnabled(j) && !resumable(ref) && !outputBacklog(j) &&
		j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING && ref.st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
}

// markLeaving notes which attempts end with the checkpoint that has just begun.
func (m *Machine) markLeaving(j jobState, c *internalv1.BeginCheckpoint) {
	mayMove := m.Has(feature.PlannedMoves) && j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING
	forSubtasks(j, func(v vertexState, st subtaskState) {
		stops := slices.Contains(c.StoppingNodeIds, st.NodeId) && m.leavesAtCheckpoint(subtaskRef{j, v, st})
		moves := mayMove && slices.Contains(c.MovingSubtaskIds, st.Id) && st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
		if st.LeavesAt == j.Pending.Id || !stops && !moves {
			return
		}
		st.LeavesAt = j.Pending.Id
		forRegion(j, v, func(_ vertexState, other subtaskState) { other.LeavesAt = j.Pending.Id })
	})
}

// anyLeavesAt reports whether an attempt ends with a checkpoint.
func anyLeavesAt(j jobState, checkpoint uint64) (found bool) {
	forSubtasks(j, func(_ vertexState, st subtaskState) { found = found || st.LeavesAt == checkpoint })
	return found
}

// thenOf is what a subtask does after its cut of the pending checkpoint.
func thenOf(j jobState, st subtaskState) holdfastv1.BarrierThen {
	if st.LeavesAt == j.Pending.Id {
		return holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND
	}
	return j.Pending.Then
}

// endLeaving ends the attempts that stand at a checkpoint which the entry has completed. They did not fail, and wait.
func (m *Machine) endLeaving(index uint64) {
	for _, j := range m.drained {
		if !assignable(j.Status) {
			continue
		}
		done := finishedForGood(j)
		moved := completedCheckpoint(j).GetTrigger() == holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_PERIODIC
		forSubtasks(j, func(v vertexState, st subtaskState) {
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

// drain begins a checkpoint at once, whatever interval and pause say, if a node that stops waits for one.
func (d *Driver) drain(now time.Time, m *Machine, j jobState, t *jobTimers) *internalv1.Command {
	if !d.some.draining || j.Stopping || now.Sub(t.drainBegin) < drainRetry {
		return nil
	}
	var nodes []string
	forSubtasks(j, func(v vertexState, st subtaskState) {
		if d.reports[st.NodeId].draining && d.reported(now, st) && m.leavesAtCheckpoint(subtaskRef{j, v, st}) && !slices.Contains(nodes, st.NodeId) {
			nodes = append(nodes, st.NodeId)
		}
	})
	if len(nodes) == 0 {
		return nil
	}
	t.lastBegin, t.drainBegin = now, now
	return &internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{
		JobId: j.JobId, Trigger: holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_NODE_STOPS, TimeMs: now.UnixMilli(), StoppingNodeIds: nodes,
	}}}
}
