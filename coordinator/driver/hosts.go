package driver

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// findLostHomes proposes to declare node processes lost. It selects the processes that hold the only copy of some state and have
// been silent for the session timeout. The commands are ordered by the subtasks that own the state.
func (d *Driver) findLostHomes(now time.Time, view *coordinator.View) (out []*internalv1.Command) {
	type process struct{ node, incarnation string }
	through := map[process]uint64{}
	var silent []process
	for _, j := range view.JobRecords() {
		if coordinator.Ended(j.Status) || !coordinator.HasHome(j) {
			continue
		}
		done := coordinator.FinishedForGood(j)
		coordinator.ForSubtasks(j, func(v *internalv1.Vertex, st *internalv1.Subtask) {
			p := process{st.HomeNodeId, st.HomeIncarnation}
			if p.node == "" || st.HomeLost || done(v, st) || !d.silent(now, p.node) {
				return
			}
			if through[p] == 0 {
				silent = append(silent, p)
			}
			through[p] = max(through[p], st.HomeOrigin)
		})
	}
	for _, p := range silent {
		out = append(out, &internalv1.Command{Command: &internalv1.Command_LoseHost{LoseHost: &internalv1.LoseHost{
			NodeId: p.node, Incarnation: p.incarnation, Through: through[p], TimeMs: now.UnixMilli(),
			Error: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST,
				fmt.Sprintf("nothing was heard for the session timeout of %s from node %s, which has the only copy of the state of a job without checkpoints", d.cfg.SessionTimeout, view.NodeName(p.node)),
				"node", p.node, "incarnation", p.incarnation),
		}}})
	}
	return out
}

// `silent` reports whether a node has not reported for the session timeout.
func (d *Driver) silent(now time.Time, node string) bool {
	return d.unheard(now, node) >= d.cfg.SessionTimeout
}

// `unheard` returns how long this leader has had no report from a node.
func (d *Driver) unheard(now time.Time, node string) time.Duration {
	if r, known := d.reports[node]; known {
		return now.Sub(r.at)
	}
	return now.Sub(d.since)
}

// waitForOthers returns the processes whose subtasks should not be marked as lost yet. These processes have lost some streams, but
// the fate of their other streams is unknown. The driver waits briefly for those streams, because any of them may have held the
// record that killed the process. The driver waits only if the job's attempts report each record before processing it.
func (d *Driver) waitForOthers(now time.Time, j *internalv1.Job) map[string]bool {
	if !anyReports(j) {
		return nil
	}
	gone, there := map[string]bool{}, map[string]bool{}
	coordinator.ForSubtasks(j, func(v *internalv1.Vertex, st *internalv1.Subtask) {
		if v.Region == 0 || st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			return
		}
		if d.lost(now, coordinator.SubtaskRef{Job: j, Vertex: v, Subtask: st}) != "" {
			gone[st.ProcessId] = true
		} else {
			there[st.ProcessId] = true
		}
	})
	waits := map[string]bool{}
	for process := range there {
		key := "process " + process
		first, known := d.missing[key]
		switch {
		case !gone[process]:
			delete(d.missing, key)
		case !known:
			d.missing[key], waits[process] = now, true
		default:
			waits[process] = now.Sub(first) < 2*d.cfg.ReconnectGrace
		}
	}
	return waits
}

// findLost proposes to mark subtasks as lost if their process is gone. The subtasks of a region are marked together.
func (d *Driver) findLost(now time.Time, j *internalv1.Job) []*internalv1.Command {
	var out []*internalv1.Command
	var regions map[uint32]*internalv1.LoseSubtask
	waits := d.waitForOthers(now, j)
	coordinator.ForSubtasks(j, func(v *internalv1.Vertex, st *internalv1.Subtask) {
		why := ""
		switch {
		case st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && d.leftSilentHost(now, coordinator.SubtaskRef{Job: j, Vertex: v, Subtask: st}):
			why = fmt.Sprintf("its host %s is silent, and its process has connected to another node", st.NodeId)
		case st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING:
			why = d.lost(now, coordinator.SubtaskRef{Job: j, Vertex: v, Subtask: st})
		case st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED && v.Region != 0 && d.hostLost(now, coordinator.SubtaskRef{Job: j, Vertex: v, Subtask: st}) != "" &&
			!coordinator.FinishedForGood(j)(v, st):
			why = fmt.Sprintf("the host %s, where the subtask has finished, is silent; some of its output may not have been sent", st.NodeId)
		}
		if why == "" || waits[st.ProcessId] {
			return
		}
		lose := &internalv1.LoseSubtask{
			SubtaskId: st.Id, FencingToken: st.FencingToken, TimeMs: now.UnixMilli(), Error: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, why),
		}
		if slices.Contains(d.reports[st.NodeId].stopped, st.SessionId) {
			lose.Error = coordinator.Failure(lose.Error.Reason, "the operator process was stopped: it closed its stream", "stopped", "true")
		} else if d.fresh(now, st.NodeId) && !d.isBack(now, j, st) {
			lose.Died, lose.InHand = true, d.inHand(st).GetRecord()
		}
		lose.HostSilent = d.hostDied(now, st.NodeId) && st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && lose.Error.Metadata["stopped"] == "" && !d.exited(st.ProcessId)
		if first := regions[v.Region]; first != nil {
			first.Others = append(first.Others, &internalv1.LostSubtask{SubtaskId: st.Id, FencingToken: st.FencingToken, Died: lose.Died, InHand: lose.InHand})
			return
		}
		if v.Region != 0 {
			if regions == nil {
				regions = map[uint32]*internalv1.LoseSubtask{}
			}
			regions[v.Region] = lose
		}
		out = append(out, &internalv1.Command{Command: &internalv1.Command_LoseSubtask{LoseSubtask: lose}})
	})
	return out
}

// leftSilentHost reports whether an attempt is known to have ended, even though the attempt's host is silent and cannot say so.
// That is the case if its slot now has a stream on another node: a slot has one stream at a time, and a stream is reported only after
// it has resumed what it can. The driver then need not wait for the session timeout.
func (d *Driver) leftSilentHost(now time.Time, ref coordinator.SubtaskRef) bool {
	return d.seemsDown(now, ref.Subtask.NodeId, d.cfg.NodeSilence) && !coordinator.HasHome(ref.Job) && d.isBack(now, ref.Job, ref.Subtask)
}

// seemsDown reports whether a node has not reported for longer than `silence`.
func (d *Driver) seemsDown(now time.Time, node string, silence time.Duration) bool {
	if _, heard := d.reports[node]; !heard {
		silence /= 2 // the election has taken time too, and hosts report to a new leader at once
	}
	return d.unheard(now, node) > silence
}

// expireDeserted makes a host's report stale after half the usual silence, if its process has ended or one of its slots has since
// connected to another node.
func (d *Driver) expireDeserted(now time.Time) {
	for node, r := range d.reports {
		hasLeft := func(s *internalv1.OperatorStream) bool { return d.reportedAfter(r.at, s) }
		if d.fresh(now, node) && now.Sub(r.at) > d.cfg.NodeSilence/2 && (d.silence.ports[node] == closed || slices.ContainsFunc(r.streams, hasLeft)) {
			r.at = r.at.Add(-d.cfg.NodeSilence / 2)
			d.reports[node] = r
		}
	}
}

// reportedAfter reports whether the slot of a stream is in any report that came after the given time.
func (d *Driver) reportedAfter(at time.Time, s *internalv1.OperatorStream) bool {
	for _, r := range d.reports {
		if r.at.After(at) && slices.ContainsFunc(r.byJob[s.JobId], func(other *internalv1.OperatorStream) bool { return other.InstanceId == s.InstanceId }) {
			return true
		}
	}
	return false
}

// isBack reports whether the slot that ran a subtask has a stream again, which shows that the slot's process is alive.
func (d *Driver) isBack(now time.Time, j *internalv1.Job, st *internalv1.Subtask) bool {
	for node, r := range d.reports {
		if d.fresh(now, node) && slices.ContainsFunc(r.byJob[j.JobId], func(s *internalv1.OperatorStream) bool {
			return s.InstanceId == st.InstanceId && s.SessionId != st.SessionId && s.ProcessId == st.ProcessId
		}) {
			return !d.exited(st.ProcessId)
		}
	}
	return false
}

// findBack proposes to revoke the loss of each subtask whose stream turns out to still exist. This happens if the subtask's host
// was unreachable while the subtask's process kept running.
func (d *Driver) findBack(now time.Time, j *internalv1.Job) []*internalv1.Command {
	var out []*internalv1.Command
	coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
		if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING || st.GivenUp || st.SessionId == "" || d.exited(st.ProcessId) || !d.reported(now, st) {
			return
		}
		if d.isAbandoned(now, st.NodeId, st.SessionId) {
			return
		}
		out = append(out, &internalv1.Command{Command: &internalv1.Command_ResumeSubtask{ResumeSubtask: &internalv1.ResumeSubtask{
			SubtaskId: st.Id, Attempt: st.Attempt, ExpectedToken: st.FencingToken,
			InstanceId: st.InstanceId, NodeId: st.NodeId, SessionId: st.SessionId,
		}}})
	})
	return out
}

// `reported` reports whether a subtask's stream appears in a fresh report from the subtask's host.
func (d *Driver) reported(now time.Time, st *internalv1.Subtask) bool {
	return d.streamOf(now, st) != nil
}

// `lost` returns the reason why a running subtask counts as lost, or "" if the subtask is not lost.
func (d *Driver) lost(now time.Time, ref coordinator.SubtaskRef) string {
	st := ref.Subtask
	r, fresh := d.reports[st.NodeId], d.fresh(now, st.NodeId)
	// The attempt's current record is known for certain only once the state host has seen the stream end.
	if seen := fresh && r.bySession[st.SessionId] != nil; d.exited(st.ProcessId) && (!seen || !coordinator.ReportsRecords(st)) {
		return "the operator process exited"
	}
	if fresh && d.isAbandoned(now, st.NodeId, st.SessionId) && !coordinator.Resumable(ref) {
		return fmt.Sprintf("its process has lost its connection to the host %s, and has connected to another node", st.NodeId)
	}
	if fresh && r.bySession[st.SessionId] != nil {
		delete(d.missing, st.SessionId)
		return ""
	}
	if !fresh {
		return d.hostLost(now, ref)
	}
	first, seen := d.missing[st.SessionId]
	if !seen {
		d.missing[st.SessionId] = now
		return ""
	}
	if now.Sub(first) >= d.graceOf(now, ref) {
		return fmt.Sprintf("its stream ended and did not reconnect within %s", d.cfg.ReconnectGrace)
	}
	return ""
}

// `fresh` reports whether a host has reported recently.
func (d *Driver) fresh(now time.Time, node string) bool {
	r, known := d.reports[node]
	return known && now.Sub(r.at) <= d.cfg.NodeSilence
}

// inHand returns the current record of a subtask's attempt, or nil if the attempt does not report its records.
func (d *Driver) inHand(st *internalv1.Subtask) *internalv1.RecordInHand {
	if x := d.reports[st.NodeId].inHand[st.SessionId]; x.GetFencingToken() == st.FencingToken {
		return x
	}
	return nil
}

func (d *Driver) exited(process string) bool {
	if !d.some.exited {
		return false
	}
	for _, r := range d.reports {
		if process != "" && slices.Contains(r.exited, process) {
			return true
		}
	}
	return false
}
