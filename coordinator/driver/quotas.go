package driver

import (
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/budget"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// quotaEvery is how often each job's byte usage is compared with the quotas.
const quotaEvery = time.Second

// Suspension returns the command that suspends a job for exceeding a limit, or nil if the job is not running. The command
// names an attempt, so a late command cannot suspend a job that has been resumed.
func Suspension(view *coordinator.View, jobID string, why *holdfastv1.Error, timeMs int64) (c *internalv1.Command) {
	if !view.Runs(jobID) {
		return nil
	}
	coordinator.ForSubtasks(view.JobRecord(jobID), func(_ *internalv1.Vertex, st *internalv1.Subtask) {
		if c == nil && st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
			c = &internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{
				SubtaskId: st.Id, FencingToken: st.FencingToken, FailureClass: holdfastv1.FailureClass_FAILURE_CLASS_USER, Error: why, TimeMs: timeMs,
			}}}
		}
	})
	return c
}

// A share is the amount of a resource used by the jobs of one quota subject (a job, a user or the cluster).
type share struct {
	*holdfastv1.Usage
	// `largest` is the running job that uses the most of the resource.
	largest      *internalv1.Job
	largestBytes uint64
	// `held` is the amount that suspended jobs use. `suspended` counts the suspended jobs that use a noticeable part of that
	// amount.
	held      uint64
	suspended int
}

// enforceQuotas proposes to suspend the largest running job of each quota that is exceeded.
func (d *Driver) enforceQuotas(now time.Time, view *coordinator.View) []*internalv1.Command {
	if now.Before(d.quotasAt) {
		return nil
	}
	d.quotasAt = now.Add(quotaEvery)
	var out []*internalv1.Command
	for _, r := range []holdfastv1.Resource{holdfastv1.Resource_RESOURCE_LOG_BYTES, holdfastv1.Resource_RESOURCE_STORAGE_BYTES} {
		var stopped []*internalv1.Job
		for _, s := range shares(view, r) {
			if s.largest == nil || int64(s.Used-s.held) <= budget.Allowance(int64(min(s.Limit, 1<<62)), int64(s.held), s.suspended) {
				continue
			}
			if slices.ContainsFunc(stopped, func(j *internalv1.Job) bool { return slices.Contains(coordinator.QuotaSubjects(j), s.Subject) }) {
				continue // the next check shows whether that was enough
			}
			if c := Suspension(view, s.largest.JobId, s.exceeded(), now.UnixMilli()); c != nil {
				out, stopped = append(out, c), append(stopped, s.largest)
			}
		}
	}
	return out
}

// `shares` sums the usage of a resource for each subject that has a limit: jobs first, then users, then the cluster.
func shares(view *coordinator.View, r holdfastv1.Resource) []*share {
	var jobs, users, cluster []*share
	bySubject := map[string]*share{}
	for j := range view.CountedJobs() {
		used, known := uint64(0), false
		for i, subject := range coordinator.QuotaSubjects(j) {
			s := bySubject[subject]
			if s == nil {
				limit := view.QuotaLimit(subject, r)
				if limit == 0 {
					continue
				}
				s = &share{Usage: &holdfastv1.Usage{Subject: subject, Resource: r, Limit: limit}}
				bySubject[subject] = s
				switch {
				case i == 0:
					jobs = append(jobs, s)
				case subject == coordinator.ClusterSubject:
					cluster = append(cluster, s)
				default:
					users = append(users, s)
				}
			}
			if !known {
				used, known = view.QuotaUse(j, r), true
			}
			s.add(j, used)
		}
	}
	return slices.Concat(jobs, users, cluster)
}

func (s *share) add(j *internalv1.Job, used uint64) {
	s.Used += used
	switch runs := coordinator.Assignable(j.Status); {
	case runs && used > s.largestBytes:
		s.largest, s.largestBytes = j, used
	case !runs:
		s.held += used
		if used > s.Limit/64 {
			s.suspended++
		}
	}
}

// `exceeded` returns the error that suspends the largest job.
func (s *share) exceeded() *holdfastv1.Error {
	what, remedy := "of checkpoints and output in the storage", "Keep less state, or fewer checkpoints"
	if s.Resource == holdfastv1.Resource_RESOURCE_LOG_BYTES {
		what, remedy = "of state in the Raft log", "Start the program with "+settingToGrow(s.largest.Spec)+", and it continues with its state"
	}
	text := fmt.Sprintf("the job has %s %s", humanize.IBytes(s.largestBytes), what)
	if s.Subject != coordinator.JobSubject+s.largest.Spec.Name {
		text += fmt.Sprintf(", the largest part of the %s that %s have", humanize.IBytes(s.Used), coordinator.SubjectText(s.Subject))
	}
	return coordinator.QuotaExceeded(s.Usage, fmt.Sprintf("%s, and the quota is %s. Nothing is lost. %s; or ask an administrator for `%s`, then run `holdfast resume`",
		text, humanize.IBytes(s.Limit), remedy, coordinator.RaiseCommand(s.Usage)))
}

// settingToGrow names the setting that the user should change to move a job's state out of the log. If the job named no backend,
// the job's specification has no memory limit.
func settingToGrow(spec *holdfastv1.JobSpec) string {
	switch {
	case spec.StateBackend.GetMemoryMaxSize() != 0 || spec.Checkpoint.GetDirectory() != "":
		return "state.backend.type: rocksdb"
	case spec.Checkpoint.GetIntervalMs() == 0:
		return "checkpoints (execution.checkpointing.interval, and a directory unless the nodes have one)"
	}
	return "a checkpoint directory (execution.checkpointing.dir)"
}

// memoryWarnings lists the nodes whose memory budget is nearly used up, mostly by this job.
func (d *Driver) memoryWarnings(now time.Time, view *coordinator.View, jobID string) (all []*holdfastv1.Usage) {
	for _, n := range view.SortedNodes() {
		if w := d.reports[n.NodeId].memory; w.GetJobId() == jobID && d.fresh(now, n.NodeId) {
			all = append(all, &holdfastv1.Usage{Subject: "node:" + n.Name, Resource: holdfastv1.Resource_RESOURCE_NODE_MEMORY, Used: w.Used, Limit: w.Limit})
		}
	}
	return all
}
