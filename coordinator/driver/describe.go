package driver

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// `unmatched` returns the waiting subtasks of a job that would be left without a stream after all free streams were assigned.
func (d *Driver) unmatched(now time.Time, view *coordinator.View, j *internalv1.Job) []coordinator.SubtaskRef {
	var want []coordinator.SubtaskRef
	done := coordinator.FinishedForGood(j)
	for _, inRegion := range []bool{true, false} { // as they are assigned
		coordinator.ForSubtasks(j, func(v *internalv1.Vertex, st *internalv1.Subtask) {
			if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && !done(v, st) && (v.Region != 0) == inRegion {
				want = append(want, coordinator.SubtaskRef{Job: j, Vertex: v, Subtask: st})
			}
		})
	}
	_, missing := newSlots(d.standbys(now, view, j.JobId)).pick(view, want)
	return missing
}

// Missing describes the streams or operator code that a job is waiting for, or returns "" if the job is not waiting for anything.
func (d *Driver) Missing(now time.Time, view *coordinator.View, jobID string) string {
	j := view.JobRecord(jobID)
	if j == nil || !coordinator.Assignable(j.Status) || j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING {
		return ""
	}
	if coordinator.IsWaitingCandidate(j) && j.Rescales {
		if n := len(d.missingAt(now, view, view.JobRecord(j.ReplacesJobId), j)); n > 0 {
			return moreSlots(n, coordinator.CountSubtasks(j))
		}
		return ""
	}
	missing := d.unmatched(now, view, j)
	if len(missing) == 0 {
		return ""
	}
	if !d.hasProcess(now, j) {
		return fmt.Sprintf("no process of the program is connected; the job needs %d streams", coordinator.CountSubtasks(j))
	}
	for _, w := range missing {
		for _, uid := range w.Vertex.Chain {
			if !d.anyRuns(now, jobID, func(s standby) bool { return slices.Contains(s.OperatorUids, uid) }) {
				return d.lacks(now, j, uid)
			}
		}
	}
	return moreSlots(len(missing), coordinator.CountSubtasks(j))
}

func moreSlots(missing, all int) string {
	return fmt.Sprintf("the job needs %d more streams, out of %d: start more processes of the program, or give each more slots", missing, all)
}

func (d *Driver) hasProcess(now time.Time, j *internalv1.Job) bool {
	return d.anyRuns(now, j.JobId, func(s standby) bool { return !runsQuery(j, s.OperatorUids) })
}

// runsQuery reports whether a stream with these operators is one that a node opens for the queries of a program. Such a stream is there
// even if the program is not.
func runsQuery(j *internalv1.Job, uids []string) bool {
	return slices.ContainsFunc(j.Spec.GetOperators(), func(o *holdfastv1.Operator) bool { return traits.InQuery(o) && slices.Contains(uids, o.Uid) })
}

// anyRuns reports whether any stream of a job, busy or free, satisfies `match`.
func (d *Driver) anyRuns(now time.Time, job string, match func(standby) bool) bool {
	for node, r := range d.reports {
		if now.Sub(r.at) > d.cfg.NodeSilence {
			continue
		}
		for _, s := range r.byJob[job] {
			if match(standby{node, r.incarnation, s, false}) {
				return true
			}
		}
	}
	return false
}

// A job whose operators run in several programs waits for all of those programs, so the description of a waiting job lists the
// programs that are connected.

// maxShownPrograms and maxShownUIDs limit the length of the list of connected programs.
const maxShownPrograms, maxShownUIDs = 4, 4

func elsewhere(j *internalv1.Job, uid string) bool {
	return slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool { return o.Uid == uid && o.Elsewhere != nil })
}

// `lacks` returns a message saying that no connected program contains the code of the given operator.
func (d *Driver) lacks(now time.Time, j *internalv1.Job, uid string) string {
	text := fmt.Sprintf("no process of the program has the operator %q", uid)
	if elsewhere(j, uid) {
		text = fmt.Sprintf("the operator %q runs in another program, and no process that has it is attached", uid)
	}
	if !slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool { return o.Elsewhere != nil }) {
		return text
	}
	return text + "; connected: " + d.connected(now, j.JobId)
}

// `connected` lists the connected programs of a job. Programs are distinguished by their operators.
func (d *Driver) connected(now time.Time, job string) string {
	programs := map[string]map[string]bool{} // processes
	d.anyRuns(now, job, func(s standby) bool {
		uids := make([]string, 0, maxShownUIDs)
		for _, uid := range s.OperatorUids[:min(len(s.OperatorUids), maxShownUIDs)] {
			uids = append(uids, fmt.Sprintf("%q", uid))
		}
		name := fmt.Sprintf("%s with %s", strings.TrimSpace(s.ClientName), strings.Join(uids, ", "))
		if more := len(s.OperatorUids) - len(uids); more > 0 {
			name += fmt.Sprintf(" and %d more", more)
		}
		if programs[name] == nil {
			programs[name] = map[string]bool{}
		}
		programs[name][s.ProcessId] = true
		return false
	})
	var all []string
	for _, name := range slices.Sorted(maps.Keys(programs)) {
		if n := len(programs[name]); n > 1 {
			name = fmt.Sprintf("%d processes of %s", n, name)
		}
		all = append(all, name)
	}
	if more := len(all) - maxShownPrograms; more > 0 {
		all = append(all[:maxShownPrograms], fmt.Sprintf("%d more programs", more))
	}
	return strings.Join(all, "; ")
}

// keepFlows copies the flow statistics of the previous report to the streams of a new report, because hosts send the statistics
// only once.
func keepFlows(before report, streams []*internalv1.OperatorStream) {
	for _, s := range streams {
		if s.Flow == nil {
			s.Flow = before.bySession[s.SessionId].GetFlow()
		}
	}
}

// DescribeFlow adds the hosts' reports to a job's description: the job's processes, and the throughput, lag, restores and uploads of the
// job's subtasks. DescribeFlow also updates the job's totals. A description without subtasks gets only the totals.
func (d *Driver) DescribeFlow(now time.Time, view *coordinator.View, to *holdfastv1.JobDescription) {
	if len(to.GetSubtasks()) > 0 {
		to.Processes = d.describeProcesses(now, to)
	}
	j := view.JobRecord(to.GetSummary().GetJobId())
	if j == nil || coordinator.Ended(j.Status) {
		return
	}
	to.Summary.Problem = d.problemOf(now, j)
	flowOf := d.flows(now, j)
	to.Totals = coordinator.CurrentTotals(j, func(st *internalv1.Subtask) []*holdfastv1.OperatorTotals { return flowOf(st).GetTotals() })
	coordinator.SumLosses(to.Summary, to.Totals)
	if len(to.Subtasks) > 0 {
		to.Usage = append(to.Usage, d.memoryWarnings(now, view, j.JobId)...)
	}
	i := 0
	coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
		if f := flowOf(st); f != nil && i < len(to.Subtasks) {
			to.Subtasks[i].Flow = proto.CloneOf(f)
			to.Subtasks[i].Flow.Totals = nil
		}
		if i < len(to.Subtasks) {
			to.Subtasks[i].Transfer, to.Subtasks[i].Lag = d.describeTransfer(now, st), d.lags.of(st)
		}
		i++
	})
}

// `flows` returns a function that looks up the recently reported flow statistics of a running subtask. That function returns nil if
// there are none.
func (d *Driver) flows(now time.Time, j *internalv1.Job) func(*internalv1.Subtask) *holdfastv1.SubtaskFlow {
	type attempt struct{ subtask, token uint64 }
	flows := map[attempt]*holdfastv1.SubtaskFlow{}
	for _, r := range d.reports {
		if now.Sub(r.at) > d.cfg.NodeSilence {
			continue
		}
		for _, s := range r.byJob[j.JobId] {
			if f := s.Flow; f != nil {
				flows[attempt{f.SubtaskId, f.FencingToken}] = f.Flow
			}
		}
	}
	return func(st *internalv1.Subtask) *holdfastv1.SubtaskFlow {
		if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			return nil
		}
		return flows[attempt{st.Id, st.FencingToken}]
	}
}

// Totals returns the operator totals of all live jobs, keyed by job name. The totals include the figures that running attempts have
// reported, unless d is nil. On a follower, d is nil.
func (d *Driver) Totals(now time.Time, view *coordinator.View) map[string][]*holdfastv1.OperatorTotals {
	out := map[string][]*holdfastv1.OperatorTotals{}
	for _, j := range view.JobRecords() {
		if coordinator.Ended(j.Status) || coordinator.IsWaitingCandidate(j) {
			continue
		}
		var reported func(*internalv1.Subtask) []*holdfastv1.OperatorTotals
		if d != nil {
			flowOf := d.flows(now, j)
			reported = func(st *internalv1.Subtask) []*holdfastv1.OperatorTotals { return flowOf(st).GetTotals() }
		}
		out[j.Spec.Name] = coordinator.CurrentTotals(j, reported)
	}
	return out
}
