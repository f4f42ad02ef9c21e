package run

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/engine/sinkwatch"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// warnOfSinks tells the user once about each problem that blocks a sink, because the job stays RUNNING meanwhile. A local run leaves
// that to its program's log, and the problem of a finished job is the run's outcome. The caller holds mu.
func (r *runner) warnOfSinks(job *holdfastv1.JobDescription) {
	if !r.localSince.IsZero() || jobs.Ended(job.GetSummary().GetStatus()) {
		return
	}
	var blocked []string
	for _, b := range jobview.Blockages(job) {
		if !slices.Contains(r.blocked, b.Text) {
			r.app.Note("%s", render.Printable(b.Text))
		}
		blocked = append(blocked, b.Text)
	}
	r.blocked = blocked
}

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
