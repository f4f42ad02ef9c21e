package coordinator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A job can crash its host in a way that no memory budget foresees. The job then moves to the next node, starts from the same
// checkpoint, and crashes that node too. The log cannot distinguish such a crash from a power cut, but the log does show that the
// job makes no progress between the crashes.
const (
	// fatalHosts is how many hosts a job may lose in a row, within fatalWithinMs, before the job is suspended.
	fatalHosts    = 3
	fatalWithinMs = 10 * 60 * 1000
)

// countLostHost counts the loss of a subtask's host against the subtask's job. If an error is returned, that error suspends the
// job.
func (m *Machine) countLostHost(index uint64, ref SubtaskRef, timeMs int64) *holdfastv1.Error {
	j := ref.Job
	if !m.Has(feature.LostHostLimit) || !CheckpointsEnabled(j) || !Assignable(j.Status) {
		return nil
	}
	if j.LostHosts == nil {
		j.LostHosts = &internalv1.LostHosts{}
	}
	lost := j.LostHosts
	if ref.Subtask.FencingToken < lost.Index {
		return nil // the subtask was on this node before the last loss, so that loss did not move the subtask here
	}
	nowMs := m.clock(timeMs)
	for len(lost.TimesMs) > 0 && nowMs-lost.TimesMs[0] > fatalWithinMs {
		lost.Names, lost.TimesMs = lost.Names[1:], lost.TimesMs[1:]
	}
	lost.Names, lost.TimesMs = append(lost.Names, m.NodeName(ref.Subtask.NodeId)), append(lost.TimesMs, nowMs)
	lost.Index, lost.Checkpointed = index, false
	if len(lost.Names) < fatalHosts {
		return nil
	}
	j.LostHosts = nil
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_HOSTS_KEEP_DYING, fmt.Sprintf(
		"%d nodes in a row (%s) died or fell silent while they hosted this job, and it made no progress in between. It is suspended in case it is the cause. "+
			"Nothing is lost. Look at the end of their logs, and whether they ran out of memory; `holdfast resume` lets the job continue",
		fatalHosts, strings.Join(lost.Names, ", ")), "nodes", strings.Join(lost.Names, ","))
}

// countRestartedHost counts a node's restart as a lost host for each job that still had subtasks running on that node.
func (m *Machine) countRestartedHost(index uint64, node string, timeMs int64) {
	for _, j := range m.jobs {
		ForSubtasks(j, func(v vertexState, st subtaskState) {
			if st.NodeId != node || st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				return
			}
			if e := m.countLostHost(index, SubtaskRef{j, v, st}, timeMs); e != nil {
				m.remember(SubtaskRef{j, v, st}, e, holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST, timeMs)
				m.suspend(index, j, nil, e)
			}
		})
	}
}

// forgetLostHosts clears the count of lost hosts if a checkpoint shows progress: a source has advanced, or the checkpoint is the
// second since the loss. The first checkpoint may come before any record. forgetLostHosts runs before the checkpoint becomes the
// newest one.
func forgetLostHosts(j jobState, p *holdfastv1.Checkpoint) {
	if j.LostHosts == nil {
		return
	}
	progress := j.LostHosts.Checkpointed
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		progress = progress || hasSource(v) && slices.ContainsFunc(p.Acks, func(a *holdfastv1.SubtaskAck) bool {
			return a.SubtaskId == st.Id && moved(startSplits(j, v, st), a.Positions)
		})
	})
	j.LostHosts.Checkpointed = true
	if progress {
		j.LostHosts = nil
	}
}
