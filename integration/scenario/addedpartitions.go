package scenario

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// AddedPartitions adds partitions, which have records already, to the source of a co-partitioned job. The job is
// suspended with that reason and reads nothing of them; its savepoint does not begin another such job, but one with
// KeyBy at parallelism 1, which counts every record of every partition exactly once.
func AddedPartitions(t *testing.T, c *harness.Cluster, backend string) {
	const first, all = 2, 5
	feed := harness.NewFeed(t, all, 20)
	stop := feed.Flow(5, traffic)
	cfg := feed.Operator("by-partition")
	cfg.CheckpointMs, cfg.Parallelism, cfg.Slots, cfg.StateBackend = 100, 2, 2, backend
	feed.Show(&cfg, first)
	operator := harness.StartOperator(t, cfg, c.Addresses())
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCheckpoint(cfg.Job, 0)
	feed.Show(&cfg, all)
	d := c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	if r := d.Reason; r.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE || !strings.Contains(r.GetMessage(), "has 3 new partitions") {
		t.Errorf("the job is suspended with %v", r)
	}
	if list := c.CommandLine().Must("list"); !strings.Contains(list, "has 3 new partitions") {
		t.Errorf("holdfast list does not say why:\n%s", list)
	}
	path := c.StopWithSavepoint(cfg.Job, c.CheckpointDir("savepoints"), false)
	operator.WaitExit(t)

	from := "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH=" + path
	cfg.Job = "by-partition-again"
	harness.StartOperator(t, cfg, c.Addresses(), from)
	refused := c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_FAILED).Reason
	if !strings.Contains(refused.GetMessage(), "with KeyBy") {
		t.Errorf("a co-partitioned job begins from the savepoint of one with fewer partitions, or fails with %v", refused)
	}
	cfg.Job, cfg.Parallelism, cfg.Slots = "by-hash", 1, 1
	harness.StartOperator(t, cfg, c.Addresses(), from)
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	stop()
	t.Logf("%d records counted exactly once", harness.Sum(feed.CheckFinal(c, cfg.Job, nil)))
	c.VerifyReplicas()
}
