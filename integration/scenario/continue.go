package scenario

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// JobChain cancels a job and lets the next one, of another backend and parallelism, begin from what it has, without any
// savepoint: with exactly what was flushed before its newest checkpoint, and its positions.
func JobChain(t *testing.T, c *harness.Cluster, hops ...SavepointHop) {
	var from *holdfastv1.RestoreFrom
	for i, h := range hops {
		cfg := harness.FlusherConfig{
			Job: fmt.Sprintf("link-%d", i), StateBackend: h.Backend, Slots: h.Parallelism, Partitions: 4, CoPartitioned: true,
			CheckpointMs: 100, Pause: traffic, Restore: from, InlineThreshold: uint64(i % 2),
		}
		if i%3 != 0 { // else all of it is in the log
			cfg.Directory = c.CheckpointDir("links")
		}
		f := harness.StartFlusher(c, cfg)
		c.WaitCheckpoint(f.JobID, 0)
		f.WaitAcked(200)
		for _, s := range c.MustDescribe(f.JobID).Subtasks {
			if from != nil && s.RestoredCheckpoint == 0 {
				t.Errorf("subtask %d of %s began from empty", s.Index, cfg.Job)
			}
		}
		t.Logf("%s on %s at parallelism %d from %q: sum %d is right", cfg.Job, h.Backend, h.Parallelism, from.GetJob(), f.Check())
		require.NoError(t, c.Cancel(f.JobID))
		from = &holdfastv1.RestoreFrom{Job: cfg.Job}
	}
	c.VerifyReplicas()
}

// EndedNames starts the program of a job that has ended once more. By itself, as from a supervisor, it continues one that has
// failed or finished, and is refused where a person has ended the job; `holdfast run` and `holdfast restore` continue any.
// Every record of all runs together counts once.
func EndedNames(t *testing.T, c *harness.Cluster, backend string) {
	poison := filepath.Join(t.TempDir(), "poison")
	setPoison := func(n string) {
		require.NoError(t, os.WriteFile(poison, []byte(n), 0o600))
	}
	for name, x := range map[string]struct {
		status   holdfastv1.JobStatus
		tune     func(*harness.OperatorConfig)
		end      []string // by the command line
		byPerson bool
	}{
		"cancelled": {status: holdfastv1.JobStatus_JOB_STATUS_CANCELED, end: []string{"cancel"}, byPerson: true},
		"stopped":   {status: holdfastv1.JobStatus_JOB_STATUS_FINISHED, end: []string{"stop", "--savepoint-path", c.CheckpointDir("savepoints")}, byPerson: true},
		"failed": {status: holdfastv1.JobStatus_JOB_STATUS_FAILED, tune: func(cfg *harness.OperatorConfig) {
			cfg.Restart, cfg.FailFile, cfg.FailAt = "none", poison, 400
		}},
		"finished": {status: holdfastv1.JobStatus_JOB_STATUS_FINISHED, tune: func(cfg *harness.OperatorConfig) { cfg.Limit = 500 }},
		// What is full cannot go on, and nothing of it is lost.
		"full": {status: holdfastv1.JobStatus_JOB_STATUS_CANCELED, end: []string{"cancel"}, byPerson: true, tune: func(cfg *harness.OperatorConfig) {
			cfg.StateBackend, cfg.Directory, cfg.MaxBytes = "", "", 600
		}},
	} {
		setPoison("1000")
		feed := harness.NewFeed(t, 1, 100)
		feed.Produce(600)
		cfg := feed.Operator("ended-" + name)
		cfg.CheckpointMs, cfg.StateBackend, cfg.Directory = 100, backend, c.CheckpointDir("ended")
		later := cfg
		if x.tune != nil {
			x.tune(&cfg)
		}
		first := harness.StartOperator(t, cfg, c.Addresses())
		switch {
		case name == "full":
			c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
		case x.end != nil:
			c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
			c.WaitCounted(cfg.Job, 0)
		}
		if x.end != nil {
			c.CommandLine().Must(append(x.end, cfg.Job)...)
		}
		c.WaitStatus(cfg.Job, x.status)
		first.WaitExit(t)
		was := c.MustDescribe(cfg.Job).Summary
		setPoison("0")
		if x.byPerson {
			again := harness.StartOperator(t, later, c.Addresses())
			if code := again.WaitExit(t); code == 0 || !strings.Contains(again.Log(), "JOB_TERMINATED") || c.MustDescribe(cfg.Job).Summary.JobId != was.JobId {
				t.Errorf("%s: the program ended with %d:\n%s\nwant JOB_TERMINATED", cfg.Job, code, again.Log())
			}
		}
		env := []string(nil)
		switch name {
		case "cancelled":
			if _, refused, code := c.CommandLine().Run("restore", cfg.Job, "--checkpoint", "999"); code == 0 || !strings.Contains(refused, "at checkpoint 999") {
				t.Errorf("a checkpoint that never was is restored: %d, %s", code, refused)
			}
			c.CommandLine().Must("restore", cfg.Job)
		case "stopped", "full":
			env = append(env, "HOLDFAST_SUBMISSION_ID="+harness.RandomName("run"))
		}
		feed.Produce(300)
		harness.StartOperator(t, later, c.Addresses(), env...)
		c.WaitJob(cfg.Job, "another job", func(d *holdfastv1.JobDescription) error {
			if d.Summary.JobId == was.JobId {
				return errorf("it is still %s", was.JobId)
			}
			return nil
		})
		c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		n := harness.Sum(feed.CheckFinal(c, cfg.Job, nil))
		t.Logf("%s was %s; started again: %d records counted exactly once", cfg.Job, was.Status, n)
	}
}

// UnfitRun starts a program whose last job has state that the program does not have any more: it is refused, and told how to
// begin without. Fresh, it has neither that state nor the positions.
func UnfitRun(t *testing.T, c *harness.Cluster) {
	f := harness.StartFlusher(c, harness.FlusherConfig{Job: "unfit", CheckpointMs: 100, Pause: traffic})
	c.WaitCheckpoint(f.JobID, 1)
	require.NoError(t, c.Cancel(f.JobID))
	spec := f.Config.Spec()
	spec.Operators[1].States[0].Name = "other"
	submit := func(fresh bool) (r *holdfastv1.SubmitResponse, err error) {
		err = c.Anywhere("an answer to Submit", func(ctx context.Context, conn *grpc.ClientConn) (err error) {
			r, err = holdfastv1.NewJobServiceClient(conn).Submit(ctx, &holdfastv1.SubmitRequest{Spec: spec, SubmissionId: harness.RandomName("run"), Fresh: fresh})
			return err
		})
		return r, err
	}
	_, err := submit(false)
	refusedWith(t, "the run", err, "NON_RESTORED_STATE", "`holdfast run --fresh` (HOLDFAST_FRESH=true) starts without its state and positions")
	r, err := submit(true)
	if err != nil || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "it begins without state") {
		t.Fatalf("fresh: %v, %v", r, err)
	}
	if r, err = submit(true); err != nil || !r.Joined || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "it keeps its state and its positions") {
		t.Errorf("fresh, while the job is there: %v, %v", r, err)
	}
}
