package coordinator

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The subtasks of a region share one attempt: a single log entry assigns all of the subtasks, and when one attempt ends, all end
// (rule X1 of docs/internals/exchange.md). The index of that entry is therefore the fencing token of each subtask, and distinguishes the
// records of different attempts.

// ForRegion visits all subtasks in the region of a vertex, including the vertex's own. It visits none if the vertex is in no
// region.
func ForRegion(j jobState, v vertexState, f func(vertexState, subtaskState)) {
	if v.Region == 0 {
		return
	}
	for _, x := range j.Vertices {
		if x.Region != v.Region {
			continue
		}
		for _, st := range x.Subtasks {
			f(x, st)
		}
	}
}

// FinishedForGood returns a function that reports whether a subtask of the job has finished and will not be assigned again. A
// subtask in a region counts as finished only once the whole region has finished.
func FinishedForGood(j jobState) func(vertexState, subtaskState) bool {
	goesOn := map[uint32]bool{}
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		if v.Region != 0 && st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
			goesOn[v.Region] = true
		}
	})
	return func(v vertexState, st subtaskState) bool {
		return st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED && !goesOn[v.Region]
	}
}

// endRegion ends the attempts of the other subtasks in a subtask's region. They do not count as failed, and wait to be assigned
// again.
func (m *Machine) endRegion(index uint64, ref SubtaskRef) {
	ForRegion(ref.Job, ref.Vertex, func(_ vertexState, st subtaskState) {
		if st != ref.Subtask {
			m.fence(index, st, holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING)
		}
	})
}

// endRegionsOf ends the running regions that have a finished subtask on a node whose process has died. That process may not have
// delivered all of the subtask's output to the other subtasks.
func (m *Machine) endRegionsOf(index uint64, node string, timeMs int64, why *holdfastv1.Error) {
	for _, j := range m.jobs {
		if !Assignable(j.Status) || !HasRegions(j) {
			continue
		}
		done := FinishedForGood(j)
		ForSubtasks(j, func(v vertexState, st subtaskState) {
			if st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED && st.NodeId == node && !done(v, st) {
				m.loseRegion(index, SubtaskRef{j, v, st}, why, timeMs)
			}
		})
	}
}

// loseRegion ends the attempts of a region because the process of one of the region's subtasks is gone.
func (m *Machine) loseRegion(index uint64, ref SubtaskRef, why *holdfastv1.Error, timeMs int64) {
	m.remember(ref, why, holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST, timeMs)
	m.fence(index, ref.Subtask, holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING)
	m.endRegion(index, ref)
	m.settleStatus(ref.Job)
	m.touch(ref.Job)
}

// applyLoseOfRegion is like applyLose, but for a subtask of a region. A finished subtask counts as running as long as others in its
// region run.
func (m *Machine) applyLoseOfRegion(index uint64, ref SubtaskRef, c *internalv1.LoseSubtask) *internalv1.CommandResult {
	running := func(ref SubtaskRef, token uint64) bool {
		return ref.Subtask != nil && ref.Subtask.FencingToken == token && Assignable(ref.Job.Status) &&
			(ref.Subtask.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || ref.Subtask.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED)
	}
	if !running(ref, c.FencingToken) || FinishedForGood(ref.Job)(ref.Vertex, ref.Subtask) {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "the attempt is not running"))
	}
	lost := append([]*internalv1.LostSubtask{{SubtaskId: c.SubtaskId, FencingToken: c.FencingToken, Died: c.Died, InHand: c.InHand}}, c.Others...)
	lost = slices.DeleteFunc(lost, func(x *internalv1.LostSubtask) bool {
		return !x.Died || !running(m.bySubtask[x.SubtaskId], x.FencingToken)
	})
	if other, e := m.countEnds(ref.Job, lost, c.TimeMs); e != nil {
		m.remember(other, c.Error, holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST, c.TimeMs)
		m.suspend(index, ref.Job, nil, e)
		return m.answer(ref.Subtask, nil)
	}
	m.loseRegion(index, ref, c.Error, c.TimeMs)
	return m.answer(ref.Subtask, nil)
}

// countEnds calls countEnd for the attempts that ended because their processes died. A process may have been handling several
// records, only one of which killed the process, so at most one record is blamed for each death. Records that arrived on an edge
// are preferred, since sources run ahead of the downstream subtasks.
func (m *Machine) countEnds(j jobState, lost []*internalv1.LostSubtask, timeMs int64) (SubtaskRef, *holdfastv1.Error) {
	behindEdges := m.Has(feature.FatalAfterEdges)
	if behindEdges {
		slices.SortStableFunc(lost, func(a, b *internalv1.LostSubtask) int {
			edges := func(x *internalv1.LostSubtask) int { return min(len(m.bySubtask[x.SubtaskId].Vertex.Inputs), 1) }
			return edges(b) - edges(a)
		})
	}
	found := map[string]bool{} // by process
	for _, x := range lost {
		ref := m.bySubtask[x.SubtaskId]
		switch process := ref.Subtask.ProcessId; {
		case !behindEdges && takesFromOthers(j, ref):
		case found[process]:
			if x.InHand != nil {
				s := suspected(ref.Subtask, x.InHand)
				ref.Subtask.Suspected = slices.DeleteFunc(ref.Subtask.Suspected, func(o *internalv1.SuspectedRecord) bool { return o == s })
			}
		default:
			if e := m.countEnd(ref, end{record: x.InHand, timeMs: timeMs}); e != nil {
				return ref, e
			}
			found[process] = behindEdges && x.InHand != nil && suspected(ref.Subtask, x.InHand) == nil
		}
	}
	return SubtaskRef{}, nil
}

// takesFromOthers reports whether a subtask's process also runs a subtask of the same region that receives records on edges. If the
// process dies, that subtask may be the cause, so no source record may be blamed: a blamed record is eventually skipped.
func takesFromOthers(j jobState, ref SubtaskRef) (yes bool) {
	ForRegion(j, ref.Vertex, func(v vertexState, st subtaskState) {
		yes = yes || !hasSource(v) && st.ProcessId == ref.Subtask.ProcessId
	})
	return yes
}

// checkRegions refuses an assignment that leaves out part of a region.
func (m *Machine) checkRegions(j jobState, targets []*internalv1.AssignTarget) *holdfastv1.Error {
	named := map[uint64]bool{}
	for _, t := range targets {
		named[t.SubtaskId] = true
	}
	seen := map[uint32]bool{}
	for _, t := range targets {
		v, missing := m.bySubtask[t.SubtaskId].Vertex, 0
		if seen[v.Region] {
			continue
		}
		seen[v.Region] = true
		ForRegion(j, v, func(_ vertexState, st subtaskState) {
			if !named[st.Id] {
				missing++
			}
		})
		if missing > 0 {
			return notApplied(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST,
				fmt.Sprintf("records move between the subtask of %q and others, and %d of them are not assigned with it", v.OperatorUid, missing))
		}
	}
	return nil
}
