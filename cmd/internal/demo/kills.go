package demo

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/supervise"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// begin records the time and the traffic just before a kill. `job` is the job's description at that moment.
func (d *demo) begin(what string, pid int, job *holdfastv1.JobDescription) (*Kill, *gap) {
	sent, _ := d.traffic.counts()
	k := &Kill{Killed: what, Pid: pid, at: time.Now(), checkpoint: job.GetSummary().GetLatestCompletedCheckpoint()}
	return k, d.watch.begin(k.at, sent)
}

// `working` returns the job, its running subtask and the process that runs the subtask.
func (d *demo) working(ctx context.Context) (*holdfastv1.JobDescription, supervise.Process, error) {
	job, err := d.describe(ctx)
	if err != nil {
		return nil, supervise.Process{}, err
	}
	if running(job) == nil {
		return nil, supervise.Process{}, errors.New("the subtask is not running")
	}
	p, err := d.worker(running(job))
	return job, p, err
}

// `flows` waits until a record that was produced after the kill has been counted and printed.
func (d *demo) flows(ctx context.Context, g *gap) error {
	return d.Until(ctx, "the flow to go on", func(context.Context) (bool, error) {
		select {
		case <-g.flows:
			return true, nil
		default:
			return false, d.watch.failure()
		}
	})
}

// `recovered` waits for a checkpoint that began after all processes were back, which proves that the recovered state is durable. It
// then ends the gap measurement.
func (d *demo) recovered(ctx context.Context, k *Kill, g *gap) error {
	if err := d.settle(ctx); err != nil {
		return err
	}
	k.GapMs = d.watch.end(g).Milliseconds()
	var err error
	if k.CheckpointMs, err = d.nextCheckpoint(ctx, k); err != nil {
		return err
	}
	d.result.Kills = append(d.result.Kills, *k)
	d.Then("no new count for %d ms; the next checkpoint after %d ms", k.GapMs, k.CheckpointMs)
	return nil
}

// nextCheckpoint returns the time from the kill to the completion of the next checkpoint. The completion time comes from the
// leader's clock, and the leader runs on this machine.
func (d *demo) nextCheckpoint(ctx context.Context, k *Kill) (int64, error) {
	list, err := jobs.Call(ctx, d.API, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.ListCheckpointsResponse, error) {
		return s.ListCheckpoints(ctx, &holdfastv1.ListCheckpointsRequest{Job: jobName})
	})
	if err != nil {
		return 0, err
	}
	var ended int64
	for _, c := range list.GetCheckpoints() {
		completed := c.GetStatus() == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED
		if completed && c.GetId() > k.checkpoint && (ended == 0 || c.GetEndedMs() < ended) {
			ended = c.GetEndedMs()
		}
	}
	if ended == 0 {
		return 0, fmt.Errorf("the checkpoint history has no checkpoint newer than %d", k.checkpoint)
	}
	return ended - k.at.UnixMilli(), nil
}

// settle waits for a checkpoint that begins after this call. That is the second checkpoint from now, because the first may already
// have begun.
func (d *demo) settle(ctx context.Context) error {
	job, err := d.describe(ctx)
	if err != nil {
		return err
	}
	first := job.GetSummary().GetLatestCompletedCheckpoint()
	return d.Until(ctx, "a checkpoint to complete", func(ctx context.Context) (bool, error) {
		job, err := d.describe(ctx)
		return err == nil && job.GetSummary().GetLatestCompletedCheckpoint() >= first+2, nil
	})
}

// killLeader kills the leader, waits for a new one and for records to flow, and restarts the node.
func (d *demo) killLeader(ctx context.Context) error {
	old, err := d.Leader(ctx)
	if err != nil {
		return err
	}
	job, err := d.describe(ctx)
	if err != nil {
		return err
	}
	k, g := d.begin("leader", old.Pid, job)
	startAgain, err := d.KillNode(old)
	if err != nil {
		return err
	}
	d.result.LeaderKills++
	d.Kill("the leader %s (pid %d)", old.Name, old.Pid)
	// Wait for the election and for the record flow concurrently, because either may come first.
	var leader nodes.Node
	var wg sync.WaitGroup
	var elected, flowed error
	wg.Go(bug.Guarded(func() {
		if leader, elected = d.Leader(ctx, old.Name); elected == nil {
			k.LeaderMs = time.Since(k.at).Milliseconds()
			d.Then("%s leads after %d ms", leader.Name, k.LeaderMs)
		}
	}))
	wg.Go(bug.Guarded(func() { flowed = d.flows(ctx, g) }))
	wg.Wait()
	if err := errors.Join(elected, flowed); err != nil {
		return err
	}
	if err := startAgain(ctx); err != nil {
		return err
	}
	return d.recovered(ctx, k, g)
}

// killOperator kills the counting process halfway between two checkpoints, so that there is something to roll back.
func (d *demo) killOperator(ctx context.Context) error {
	if err := d.midway(ctx); err != nil {
		return err
	}
	before, worker, err := d.working(ctx)
	if err != nil {
		return err
	}
	_, repeated := d.watch.count()
	k, g := d.begin("operator", worker.Pid, before)
	if err := d.super.Kill(worker.Pid); err != nil {
		return err
	}
	d.result.OperatorKills++
	d.Kill("the process that counts (pid %d)", worker.Pid)
	if err := d.flows(ctx, g); err != nil {
		return err
	}
	if err := d.tellTakeover(ctx, running(before).GetAttempt()); err != nil {
		return err
	}
	if err := d.recovered(ctx, k, g); err != nil {
		return err
	}
	_, now := d.watch.count()
	d.Then("%d counts were printed a second time after the rollback", now-repeated)
	return nil
}

// midway waits until the job has counted half a second's worth of records since the last checkpoint that the demo waited for.
func (d *demo) midway(ctx context.Context) error {
	before, _ := d.watch.count()
	return d.Until(ctx, "some records after the checkpoint", func(context.Context) (bool, error) {
		now, _ := d.watch.count()
		return float64(now-before) >= d.cfg.RecordsPerSecond/2, d.watch.failure()
	})
}

func (d *demo) tellTakeover(ctx context.Context, oldAttempt uint64) error {
	var now *holdfastv1.SubtaskDescription
	err := d.Until(ctx, "another process to take over", func(ctx context.Context) (bool, error) {
		job, err := d.describe(ctx)
		now = running(job)
		return err == nil && now != nil && now.GetAttempt() != oldAttempt, nil
	})
	if err != nil {
		return err
	}
	taker, err := d.worker(now)
	if err != nil {
		return err
	}
	d.Then("process %d resumes from checkpoint %d", taker.Pid, now.GetRestoredCheckpoint())
	return nil
}

// killHost kills the node that serves the worker's stream.
func (d *demo) killHost(ctx context.Context) error {
	before, _, err := d.working(ctx)
	if err != nil {
		return err
	}
	subtask := running(before)
	host, err := d.Host(ctx, subtask)
	if err != nil {
		return err
	}
	k, g := d.begin("host", host.Pid, before)
	startAgain, err := d.KillNode(host)
	if err != nil {
		return err
	}
	d.result.HostKills++
	d.Kill("%s (pid %d), which has the state of the job", host.Name, host.Pid)
	if err := d.flows(ctx, g); err != nil {
		return err
	}
	if err := d.tellMove(ctx, subtask); err != nil {
		return err
	}
	if err := startAgain(ctx); err != nil {
		return err
	}
	return d.recovered(ctx, k, g)
}

func (d *demo) tellMove(ctx context.Context, old *holdfastv1.SubtaskDescription) error {
	var now *holdfastv1.SubtaskDescription
	err := d.Until(ctx, "the operator to be on another node", func(ctx context.Context) (bool, error) {
		job, err := d.describe(ctx)
		now = running(job)
		return err == nil && now != nil && now.GetNodeId() != old.GetNodeId(), nil
	})
	if err != nil {
		return err
	}
	how := "without a rollback"
	if now.GetAttempt() != old.GetAttempt() {
		how = fmt.Sprintf("from checkpoint %d", now.GetRestoredCheckpoint())
	}
	d.Then("the job continues on %s, %s", d.NodeName(ctx, now.GetNodeId()), how)
	return nil
}
