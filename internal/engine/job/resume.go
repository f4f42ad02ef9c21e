package job

import (
	"context"

	"github.com/holdfast-io/holdfast/internal/engine/readprogress"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// retryInput resumes a job that was suspended because of its input, when a program starts. A user who restarts the program has
// probably repaired the input, or raised the limits on failed records, which are no part of the job's specification. retryInput does not
// accept a gap in the input. If the resume fails, the job stays suspended.
func (r *reporter) retryInput(ctx context.Context) {
	job, _ := r.describe(ctx, r.addresses.At(0))
	if !r.worthRetrying(job) {
		return
	}
	conn, err := r.env.dial(r.addresses.At(0))
	if err != nil {
		return
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	if _, err := holdfastv1.NewJobServiceClient(conn).Resume(ctx, &holdfastv1.ResumeRequest{Job: r.jobID}); err != nil {
		r.env.Log.Warn("the suspended job could not be resumed", "error", err)
	}
}

// worthRetrying reports whether a job is suspended because of failed records, or because of a problem with a bounded set of files.
func (r *reporter) worthRetrying(job *holdfastv1.JobDescription) bool {
	why := job.GetReason()
	ofFiles := r.boundedFiles && readprogress.AllBounded(job.GetSpec()) && (why.GetMetadata()["gap"] != "" || why.GetMetadata()["source_state"] != "")
	ofRecords := why.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_TOO_MANY_FAILED_RECORDS
	return job.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED && (ofFiles || ofRecords)
}
