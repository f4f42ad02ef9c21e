//go:build full

package integration

import (
	"context"
	"fmt"
	"path"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/prototext"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// openRequest returns the submission of a job with only the given settings, in the text format of JobSpec.
func openRequest(t *testing.T, job, release, settings string) *holdfastv1.SubmitRequest {
	t.Helper()
	spec := &holdfastv1.JobSpec{}
	require.NoError(t, prototext.Unmarshal([]byte(settings), spec))
	spec.Name, spec.Operators = job, harness.FlusherConfig{}.Spec().Operators
	return &holdfastv1.SubmitRequest{Spec: spec, Release: release, DefaultIncremental: true}
}

// expectChosen submits a request and compares what the cluster has made of it.
func expectChosen(t *testing.T, c *harness.Cluster, r *holdfastv1.SubmitRequest, want string) {
	t.Helper()
	var answer *holdfastv1.SubmitResponse
	require.NoError(t, c.Anywhere("an answer to Submit", func(ctx context.Context, conn *grpc.ClientConn) (err error) {
		answer, err = holdfastv1.NewJobServiceClient(conn).Submit(ctx, r)
		return err
	}))
	s := answer.Spec
	got := s.StateBackend.Name
	if s.StateBackend.MemoryMaxSize > 0 {
		got += fmt.Sprint(" up to ", s.StateBackend.MemoryMaxSize)
	}
	if s.Checkpoint.Directory != "" {
		got += " in " + path.Base(s.Checkpoint.Directory)
	}
	for _, o := range s.Operators[1:] {
		got += fmt.Sprint(", ", o.MaxParallelism)
	}
	if answer.Joined {
		got += ", joined"
	}
	if got != want {
		t.Errorf("job %q, release %q: got %s, want %s", s.Name, r.Release, got, want)
	}
}

const withCheckpoints = "checkpoint {interval_ms: 1000} "

func withNodeDirectory(_ harness.Node, cfg *daemon.Config) {
	cfg.CheckpointDir = cfg.AllowedRoots[0] + "/default"
}

func TestDefaultBackend_OfNewJobs(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: withNodeDirectory})
	for job, x := range map[string]struct{ settings, want string }{
		"nothing":        {withCheckpoints, "rocksdb in default, 720"},
		"no checkpoints": {"", "memory, 128"},
		"own directory":  {fmt.Sprintf("checkpoint {interval_ms: 1000 directory: %q}", c.CheckpointDir("own")), "rocksdb in own, 720"},
		"in the log":     {"checkpoint {interval_ms: 1000 storage: CHECKPOINT_STORAGE_JOBMANAGER}", "memory, 128"},
		"memory":         {withCheckpoints + `state_backend {name: "memory"}`, "memory up to 5242880, 128"},
		"a limit":        {withCheckpoints + "state_backend {memory_max_size: 99}", "memory up to 99, 128"},
		"filesystem":     {withCheckpoints + `state_backend {name: "hashmap"}`, "filesystem in default, 128"},
	} {
		expectChosen(t, c, openRequest(t, job, "r1", x.settings), x.want)
		expectChosen(t, c, openRequest(t, job, "r1", x.settings), x.want+", joined")
	}
}

func TestDefaultBackend_ChangesOnlyWithTheNextVersion(t *testing.T) {
	hasDirectory := true
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: func(n harness.Node, cfg *daemon.Config) {
		if hasDirectory {
			withNodeDirectory(n, cfg)
		}
	}})
	expectChosen(t, c, openRequest(t, "new", "r1", withCheckpoints), "rocksdb in default, 720")

	c.KillAll()
	hasDirectory = false
	c.StartAll()
	expectChosen(t, c, openRequest(t, "new", "r1", withCheckpoints), "rocksdb in default, 720, joined")
	expectChosen(t, c, openRequest(t, "new", "r2", withCheckpoints), "rocksdb in default, 720")
	expectChosen(t, c, openRequest(t, "later", "r1", withCheckpoints), "memory, 128")
}

func TestDefaultBackend_RestoredJobsKeepTheirKeyGroups(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: withNodeDirectory, KeepState: 10 * harness.Patience()})
	for was, x := range map[string]struct{ settings, want string }{
		"memory":  {withCheckpoints, "rocksdb in default, 128"},
		"rocksdb": {withCheckpoints + `state_backend {name: "filesystem"}`, "filesystem in default, 720"},
	} {
		f := harness.StartFlusher(c, harness.FlusherConfig{Job: was, StateBackend: was, CheckpointMs: 100})
		c.WaitCheckpoint(f.JobID, 0)
		savepoint := c.StopWithSavepoint(f.JobID, c.CheckpointDir("savepoints"), false)
		c.WaitStatus(f.JobID, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		for job, from := range map[string]*holdfastv1.RestoreFrom{was + " by path": {Path: savepoint}, was + " by id": {Job: f.JobID}} {
			r := openRequest(t, job, "r2", x.settings)
			r.Restore = from
			expectChosen(t, c, r, x.want)
		}
		again := openRequest(t, was, "r2", x.settings)
		again.SubmissionId = "again"
		expectChosen(t, c, again, x.want)
	}
}

func TestDefaultBackend_AJobAtItsQuotaContinuesWithADirectory(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	feed := harness.NewFeed(t, 1, 200)
	cfg := feed.Operator("grows")
	cfg.Configured, cfg.CheckpointMs = true, 0
	const interval = "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=100 ms"
	first := harness.StartOperator(t, cfg, c.Addresses(), interval)
	c.WaitStatus("grows", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	feed.Produce(500)
	feed.CheckFinal(c, "grows", nil)
	c.WaitCheckpoint("grows", c.Completed("grows")+1)
	require.NoError(t, c.On(0, func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := holdfastv1.NewClusterServiceClient(conn).SetQuota(ctx, &holdfastv1.SetQuotaRequest{Quota: &holdfastv1.Quota{Subject: "job:grows", LogBytes: new(uint64(100))}})
		return err
	}))
	if why := c.WaitStatus("grows", holdfastv1.JobStatus_JOB_STATUS_SUSPENDED).Reason; !strings.Contains(why.GetMessage(), "(execution.checkpointing.dir)") {
		t.Errorf("the reason does not name the setting: %v", why)
	}
	first.Kill()
	harness.StartOperator(t, cfg, c.Addresses(), interval, "HOLDFAST_EXECUTION_CHECKPOINTING_DIR="+c.CheckpointDir("own"))
	feed.Produce(500)
	feed.CheckFinal(c, "grows", nil)
	if spec := c.MustDescribe("grows").Spec; spec.StateBackend.Name != "rocksdb" || !spec.Checkpoint.Incremental {
		t.Errorf("the job has %v and %v, want rocksdb with incremental checkpoints", spec.StateBackend, spec.Checkpoint)
	}
}
