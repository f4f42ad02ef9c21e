//go:build full

package integration

import (
	"context"
	"testing"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A program that says nothing gets incremental checkpoints, and still joins a job that an earlier client began with full ones.
func TestIncremental_IsTheDefaultOfNewReleases(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	feed := harness.NewFeed(t, 1, 10)
	cfg := feed.Operator("new")
	cfg.Configured, cfg.StateBackend, cfg.Directory = true, "rocksdb", c.CheckpointDir("jobs")
	harness.StartOperator(t, cfg, c.Addresses(), "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=1 s")
	spec := c.WaitStatus("new", holdfastv1.JobStatus_JOB_STATUS_RUNNING).Spec
	if !spec.Checkpoint.Incremental {
		t.Error("a new job has full checkpoints")
	}
	cfg.Job = "full"
	harness.StartOperator(t, cfg, c.Addresses(), "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=1 s", "HOLDFAST_EXECUTION_CHECKPOINTING_INCREMENTAL=false")
	if c.WaitStatus("full", holdfastv1.JobStatus_JOB_STATUS_RUNNING).Spec.Checkpoint.Incremental {
		t.Error("a job that asks for full checkpoints has incremental ones")
	}

	spec.Name, spec.Checkpoint.Incremental = "old", false
	for _, step := range []struct {
		what, release       string
		byDefault           bool
		joined, incremental bool
	}{
		{"an earlier client", "r1", false, false, false},
		{"its release with a new client", "r1", true, true, false},
		{"the next release", "r2", true, false, true},
		{"another process of that", "r2", true, true, true},
		{"the first release again", "r1", true, true, false},
	} {
		var got *holdfastv1.SubmitResponse
		err := c.On(0, func(ctx context.Context, conn *grpc.ClientConn) (err error) {
			got, err = holdfastv1.NewJobServiceClient(conn).Submit(ctx, &holdfastv1.SubmitRequest{Spec: spec, Release: step.release, DefaultIncremental: step.byDefault})
			return err
		})
		if err != nil || got.Joined != step.joined || got.Spec.Checkpoint.Incremental != step.incremental {
			t.Fatalf("%s: joined %v, incremental %v, %v; want %v and %v", step.what, got.GetJoined(), got.GetSpec().GetCheckpoint().GetIncremental(), err, step.joined, step.incremental)
		}
	}
}
