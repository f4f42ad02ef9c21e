package scenario

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// StateDisk is a cluster of one node on which jobs may have 16 to 25 MiB of files.
type StateDisk struct {
	// Says is a part of the reason for the suspension.
	Says string
	// MakeRoom gives jobs at least 150 MiB.
	MakeRoom func()
	// WithoutCheckpoints makes the job that grows one that keeps its files while it is suspended.
	WithoutCheckpoints bool
}

// StateDiskFills lets a job on rocksdb outgrow the disk space of its node. It is suspended by name after a
// warning, a small job beside it continues without a restart, and with more room the job resumes with all its state.
func StateDiskFills(t *testing.T, c *harness.Cluster, disk StateDisk) {
	counted := harness.NewFeed(t, 1, 100)
	stop := counted.Flow(10, 2*traffic)
	small := counted.Operator("small")
	small.CheckpointMs, small.StateBackend, small.Directory = 200, "rocksdb", c.CheckpointDir("jobs")
	harness.StartOperator(t, small, c.Addresses())
	c.WaitStatus(small.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)

	l := LargeState{Keys: 4000, ValueBytes: 10_000}
	feed := harness.NewFeed(t, 1, l.Keys)
	cfg := feed.Operator("growing")
	cfg.StateBackend, cfg.ValueBytes, cfg.Incremental, cfg.Earliest = "rocksdb", l.ValueBytes, true, true
	if !disk.WithoutCheckpoints {
		cfg.CheckpointMs, cfg.Directory = 2000, c.CheckpointDir("jobs") // it fills the disk before its tables can be evicted
	}
	harness.StartOperator(t, cfg, c.Addresses())
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	feed.Produce(6000)

	d := c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	why := d.Reason.GetMessage()
	if d.Reason.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE || !strings.Contains(why, `job "growing"`) || !strings.Contains(why, disk.Says) {
		t.Errorf("the job is suspended with %v, want STATE_TOO_LARGE with its name and %q", d.Reason, disk.Says)
	}
	t.Log(why)
	log, err := os.ReadFile(c.LogFile(0))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(log), "the disk space for jobs on this node is nearly used up") {
		t.Error("the node has not warned")
	}
	c.WaitCheckpoint(small.Job, c.Completed(small.Job)+2) // the log commits
	stop()
	counted.CheckFinal(c, small.Job, nil)
	if s := c.MustDescribe(small.Job).Summary; s.Restarts != 0 || s.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
		t.Errorf("the small job is %s after %d restarts", s.Status, s.Restarts)
	}

	disk.MakeRoom()
	if err := c.ResumeJob(cfg.Job, false); err != nil { // it is refused if state was lost
		t.Fatal(err)
	}
	if disk.WithoutCheckpoints {
		c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	} else {
		l.fill(c, feed, cfg.Job, 100)
	}
	c.Until("the job to have the newest value of every key", func() error {
		v := l.verifier(feed)
		err := c.ScanEach(0, harness.StateRef{Job: cfg.Job, Operator: harness.OperatorUID, State: harness.OperatorState}, 100, v.entry)
		if err == nil && len(v.left) > 0 {
			err = errorf("%d keys are missing", len(v.left))
		}
		return err
	})
}

// SpoolFillsDisk runs a job on the memory backend whose exactly-once output between two checkpoints needs more
// disk space than its node allows. It is suspended before anything is published.
func SpoolFillsDisk(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget) {
	cfg.Sink, cfg.CheckpointMs = target.spec(), 3_600_000
	f := harness.StartFlusher(c, cfg)
	d := c.WaitStatus(f.JobID, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	if !strings.Contains(d.Reason.GetMessage(), "does not fit on the disk") || d.Summary.Restarts != 0 {
		t.Errorf("the job is suspended after %d restarts with %v", d.Summary.Restarts, d.Reason)
	}
	if out, err := target.Read(); err != nil || len(out) > 0 {
		t.Errorf("%d records were published without a checkpoint, %v", len(out), err)
	}
}
