package run

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// contact says where the cluster has last listed a process of the run.
type contact struct {
	jobID string
	// `pid` is what the worker has reported as its own.
	pid int
}

// noteContacts records the processes of the run that a job's description lists. The caller holds mu.
func (r *runner) noteContacts(job *holdfastv1.JobDescription) {
	for _, p := range job.GetProcesses() {
		if r.processes[p.GetProcessId()] && p.GetPid() != 0 {
			r.contacts[p.GetProcessId()] = contact{jobID: job.GetSummary().GetJobId(), pid: int(p.GetPid())}
		}
	}
}

func (r *runner) contactOf(processID string) contact {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.contacts[processID]
}

// workerPid implements supervise.Silence.Pid.
func (r *runner) workerPid(processID string) int { return r.contactOf(processID).pid }

// givenUp implements supervise.Silence.GivenUp.
func (r *runner) givenUp(ctx context.Context, processID string) bool {
	job, err := jobs.Describe(ctx, r.cluster, r.contactOf(processID).jobID)
	if err != nil {
		return false
	}
	ended := jobs.Ended(job.GetSummary().GetStatus()) && !stillWriting(job) && !superseded(job)
	return !ended && !countsOn(job, processID)
}

// countsOn reports whether a process runs a subtask of the job or stands by. A description also lists the processes that its subtasks
// and exceptions refer to, so such a process may be a standby by now. That does no harm: it is killed only if it hangs.
func countsOn(job *holdfastv1.JobDescription, processID string) bool {
	referred := slices.ContainsFunc(job.GetExceptions(), func(x *holdfastv1.ExceptionRecord) bool { return x.GetProcessId() == processID })
	for _, s := range job.GetSubtasks() {
		if s.GetProcessId() != processID {
			continue
		}
		if s.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			return true
		}
		referred = true
	}
	return !referred && slices.ContainsFunc(job.GetProcesses(), func(p *holdfastv1.Process) bool { return p.GetProcessId() == processID })
}
