package job

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var endings = []holdfastv1.JobStatus{
	holdfastv1.JobStatus_JOB_STATUS_FINISHED, holdfastv1.JobStatus_JOB_STATUS_CANCELED, holdfastv1.JobStatus_JOB_STATUS_FAILED,
}

// findRunning sets Running if this release of the program already runs its job. An unchanged program in the simple mode then joins that
// job with the defaults that the nodes of release 0.6.0 gave it. The next release of the program gets today's.
func (e *Environment) findRunning(ctx context.Context) error {
	conn, err := e.dial(ThisNode)
	if err != nil {
		return err
	}
	defer conn.Close()
	for pause := backoff.New(100*time.Millisecond, time.Second); ; {
		call, cancel := context.WithTimeout(ctx, submitTimeout)
		found, err := holdfastv1.NewJobServiceClient(conn).Describe(call, &holdfastv1.DescribeRequest{Job: e.JobName})
		cancel()
		if !mayTryAgain(err) { // the submission reports any other error
			job := found.GetJob().GetSummary()
			if !slices.Contains(endings, job.GetStatus()) && job.GetRelease() == e.submission.release {
				e.Running = found.GetJob().GetSpec()
			}
			return nil
		}
		if err := pause.Wait(ctx); err != nil {
			return err
		}
	}
}
