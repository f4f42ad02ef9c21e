package job

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var endings = []holdfastv1.JobStatus{
	holdfastv1.JobStatus_JOB_STATUS_FINISHED, holdfastv1.JobStatus_JOB_STATUS_CANCELED, holdfastv1.JobStatus_JOB_STATUS_FAILED,
}

// keepLetterGuarantee lets an unchanged program in the simple mode join a job that writes its dead letters at least once, as the nodes of
// release 0.6.0 planned it. The next release of the program gets the job's guarantee.
func (e *Environment) keepLetterGuarantee(ctx context.Context) error {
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
			e.RepeatsLetters = !slices.Contains(endings, job.GetStatus()) && job.GetRelease() == e.submission.release &&
				slices.ContainsFunc(found.GetJob().GetSpec().GetOperators(), repeatsLetters)
			return nil
		}
		if err := pause.Wait(ctx); err != nil {
			return err
		}
	}
}

func repeatsLetters(o *holdfastv1.Operator) bool {
	return strings.HasSuffix(o.GetUid(), "-dead-letters") &&
		o.GetSink().GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE
}
