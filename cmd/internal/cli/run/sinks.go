package run

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/internal/engine/sinkwatch"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// awaitKafka waits until a finished job's output has been published to Kafka, as the job's program does. awaitKafka fails if a sink
// has stopped. The program's exit code cannot reveal a stopped sink, because the processes of a finished job are stopped.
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
	if r.localSince.IsZero() { // a local run already prints its program's log, which contains these warnings
		for _, line := range sinkwatch.Warnings(job) {
			r.app.Note("%s", line)
		}
	}
	return nil
}
