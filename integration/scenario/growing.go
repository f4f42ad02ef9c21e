package scenario

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Outgrows runs a job whose state becomes larger than the memory of its node. Unless it is on rocksdb it is suspended, with the node and the
// remedy in the reason. A new version on rocksdb then continues it, and has the newest value of every key.
func Outgrows(t *testing.T, c *harness.Cluster, l LargeState) {
	feed := harness.NewFeed(t, 1, l.Keys)
	cfg := feed.Operator(harness.RandomName("hog"))
	cfg.ValueBytes, cfg.Incremental, cfg.Retained, cfg.Restart = l.ValueBytes, true, 1, "none"
	cfg.CheckpointMs, cfg.TimeoutMs, cfg.Directory = 2000, 120_000, c.CheckpointDir("hog")
	cfg.MaxBytes = 4 * l.Limit
	if l.Backend != "memory" {
		cfg.StateBackend = l.Backend
	}
	first := harness.StartOperator(t, cfg, c.Addresses())
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.fill(c, feed, cfg.Job, l.Records/20) // so that there is state to continue with
	feed.Produce(l.Records)
	if l.Backend != "rocksdb" {
		why := c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED).Reason
		if why.Reason != holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE || why.Metadata["node"] == "" || !strings.Contains(why.Message, "rocksdb") {
			t.Fatalf("the job is suspended with %v", why)
		}
		t.Log(why.Message)
		first.Kill()
		cfg.StateBackend = "rocksdb"
		harness.StartOperator(t, cfg, c.Addresses())
	}
	l.fill(c, feed, cfg.Job, 1)
	if size := l.check(t, c, feed, cfg.Job, 0); size < int64(l.Limit)/2 {
		t.Errorf("the state has only %d bytes", size)
	}
	if err := c.Cancel(cfg.Job); err != nil {
		t.Error(err)
	}
}
