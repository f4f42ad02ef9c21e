package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// rounds is the number of checkpoints that a measurement waits for. The first alone could pass before a fault is felt, and the
	// cluster needs two to be sure that a job does not crash its hosts.
	rounds = 3
	// triggerEvery is the shortest time between two checkpoints that the drill triggers.
	triggerEvery = 200 * time.Millisecond
)

// longestPause waits for several commits, and returns the longest time that one of them took. The first is counted from `began`.
func (d *drill) longestPause(ctx context.Context, api *connect.Cluster, began time.Time) (longest time.Duration, err error) {
	for range rounds {
		pause, err := d.commit(ctx, api, began, d.cfg.MaxPause)
		longest = max(longest, pause)
		if err != nil {
			return longest, err
		}
		began = time.Now()
	}
	return longest, nil
}

// `commit` waits until all subtasks run, a checkpoint that began after `since` is complete, and the sinks have published its output.
// It returns the time from `since` until then. It triggers checkpoints itself, so that the job's interval does not count.
func (d *drill) commit(ctx context.Context, api *connect.Cluster, since time.Time, limit time.Duration) (time.Duration, error) {
	var found, tooOld uint64
	var triggered time.Time
	var problem string
	err := d.within(ctx, limit, "the job to continue", func(ctx context.Context) (bool, error) {
		answered, err := d.describe(ctx, api)
		if !answered && ctx.Err() == nil {
			problem = "no leader answers"
		}
		if !answered || err != nil {
			return false, err
		}
		if newest := d.job.GetSummary().GetLatestCompletedCheckpoint(); found == 0 && newest > tooOld {
			if began, err := d.checkpointBegan(ctx, api, newest); err == nil && began.Before(since.Truncate(time.Millisecond)) {
				tooOld = newest
			} else if err == nil {
				found = newest
			}
		}
		if found == 0 && allRunning(d.job) && d.job.GetCheckpointCounts().GetInProgress() == 0 && time.Since(triggered) >= triggerEvery {
			triggered = time.Now()
			d.trigger(ctx, api)
		}
		problem = obstacle(d.job, found)
		return problem == "", nil
	})
	if err != nil && problem != "" && ctx.Err() == nil && !atRest(d.job) {
		err = fmt.Errorf("%w: %s", err, problem)
	}
	return time.Since(since), err
}

// `describe` updates d.job, and reports whether the cluster has answered. It returns an error if the job will not run again.
func (d *drill) describe(ctx context.Context, api *connect.Cluster) (answered bool, err error) {
	job, err := jobs.Describe(ctx, api, d.result.Job)
	if code := exit.CodeOf(err); code == exit.NotFound || code == exit.Refused {
		return true, err
	}
	if err != nil {
		return false, nil
	}
	d.job = job
	switch {
	case job.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_FINISHED:
		return true, errFinished
	case atRest(job):
		return true, fmt.Errorf("the job %s", trouble(job))
	}
	return true, nil
}

// checkpointBegan returns when a checkpoint was triggered, by the clock of the leader, which runs on this machine.
func (d *drill) checkpointBegan(ctx context.Context, api *connect.Cluster, id uint64) (time.Time, error) {
	answer, err := jobs.Call(ctx, api, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.DescribeCheckpointResponse, error) {
		return s.DescribeCheckpoint(ctx, &holdfastv1.DescribeCheckpointRequest{Job: d.result.Job, CheckpointId: id})
	})
	return time.UnixMilli(answer.GetCheckpoint().GetTriggeredMs()), err
}

// `trigger` asks for a checkpoint. If that fails, the next request or the job's own interval brings one.
func (d *drill) trigger(ctx context.Context, api *connect.Cluster) {
	request := &holdfastv1.TriggerCheckpointRequest{Job: d.result.Job, RequestId: jobs.RequestID()}
	_, _ = jobs.Call(ctx, api, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.TriggerCheckpointResponse, error) {
		return s.TriggerCheckpoint(ctx, request)
	})
}

// `obstacle` says why a job has not committed the given checkpoint, or returns "" if it has. 0 means that none has completed.
func obstacle(job *holdfastv1.JobDescription, checkpoint uint64) string {
	if !allRunning(job) {
		return "it " + trouble(job)
	}
	if checkpoint == 0 {
		return "no checkpoint completes"
	}
	for _, s := range job.GetSinks() {
		if s.GetUnits() > 0 && s.GetPublished() < checkpoint {
			text := fmt.Sprintf("the sink %q does not publish its output", s.GetOperatorUid())
			if s.GetProblem() != nil {
				text += ": " + s.GetProblem().GetMessage()
			}
			return text
		}
	}
	return ""
}

// awaitReading waits until the job has read more than `read` records, unless none are waiting. A source that is stuck may still take
// part in checkpoints.
func (d *drill) awaitReading(ctx context.Context, api *connect.Cluster, read uint64) error {
	return d.Until(ctx, "the job to read the records that are waiting", func(ctx context.Context) (bool, error) {
		lags := slices.ContainsFunc(d.job.GetSubtasks(), func(s *holdfastv1.SubtaskDescription) bool { return s.GetLag() > 0 })
		if !lags || recordsRead(d.job) > read {
			return true, nil
		}
		_, err := d.describe(ctx, api)
		return false, err
	})
}

// awaitOutput waits until a finished job has published all its output, which the check may read.
func (d *drill) awaitOutput(ctx context.Context) error {
	return d.Until(ctx, "the job's last output", func(ctx context.Context) (bool, error) {
		answered, _ := d.describe(ctx, d.API) // the error says that the job has finished
		return answered && !slices.ContainsFunc(d.job.GetSinks(), func(s *holdfastv1.SinkDescription) bool { return s.GetUnits() > 0 }), nil
	})
}

// allRunning reports whether a job is running, and each of its subtasks either runs or has finished.
func allRunning(job *holdfastv1.JobDescription) bool {
	return job.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_RUNNING &&
		!slices.ContainsFunc(job.GetSubtasks(), func(s *holdfastv1.SubtaskDescription) bool {
			return !isRunning(s) && s.GetStatus() != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED
		})
}

func isRunning(s *holdfastv1.SubtaskDescription) bool {
	return s.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
}

// recordsRead returns how many records the job's sources have read.
func recordsRead(job *holdfastv1.JobDescription) (n uint64) {
	for _, t := range job.GetTotals() {
		if slices.ContainsFunc(job.GetSpec().GetOperators(), func(o *holdfastv1.Operator) bool {
			return o.GetUid() == t.GetOperatorUid() && len(o.GetInputs()) == 0
		}) {
			n += t.GetRecordsIn()
		}
	}
	return n
}
