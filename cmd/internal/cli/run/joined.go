package run

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// lookForJoined looks for a job that existed before the run, and that the run's processes have joined. It describes one job at each
// call, and stays with that job once the processes are found there. A local run adopts the job. On a cluster the job may belong to
// others too, so the run only reports what blocks its sinks.
func (r *runner) lookForJoined(ctx context.Context, list []*holdfastv1.JobSummary) {
	live := slices.DeleteFunc(slices.Clone(list), func(j *holdfastv1.JobSummary) bool { return jobs.Ended(j.GetStatus()) })
	if len(live) == 0 {
		return
	}
	job, err := jobs.Describe(ctx, r.cluster, live[r.searched%len(live)].GetJobId())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteContacts(job)
	switch {
	case err != nil || !r.worksOn(job):
		r.searched++
	case r.localSince.IsZero():
		r.warnOfSinks(job)
	case len(live) == 1:
		r.jobID = job.GetSummary().GetJobId()
	}
}

// worksOn reports whether a process of the run has a subtask of the job, or has failed in one. The caller holds mu.
func (r *runner) worksOn(job *holdfastv1.JobDescription) bool {
	return slices.ContainsFunc(job.GetSubtasks(), func(s *holdfastv1.SubtaskDescription) bool { return r.processes[s.GetProcessId()] }) ||
		slices.ContainsFunc(job.GetExceptions(), func(x *holdfastv1.ExceptionRecord) bool { return r.processes[x.GetProcessId()] })
}
