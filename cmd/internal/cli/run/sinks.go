package run

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/internal/engine/sinkwatch"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// awaitKafka waits for the output that a finished job has for Kafka, as its program does, and fails if a sink has stopped. The exit code
// of the program cannot tell that, because the processes of a finished job are stopped.
func (r *runner) awaitKafka(ctx context.Context, job *holdfastv1.JobDescription) error {
	var watch sinkwatch.Watch
	for {
		if s := watch.Stopped(job, time.Now()); s != nil {
			return exit.Errorf(exit.Refused, "%s", sinkwatch.Reason(s))
		}
		if !watch.WaitsForKafka(job, time.Now()) {
			break
		}
		if err := jobs.Pause(ctx, jobPoll); err != nil {
			return err
		}
		newer, err := jobs.Describe(ctx, r.cluster, job.GetSummary().GetJobId())
		if err != nil {
			r.app.Note("it is unknown whether all output of the job is written: %v", err)
			return ctx.Err()
		}
		job = newer
	}
	if r.localSince.IsZero() { // a local run prints the log of its program, which has these lines
		for _, line := range sinkwatch.Warnings(job) {
			r.app.Note("%s", line)
		}
	}
	return nil
}
