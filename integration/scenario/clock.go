package scenario

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ClockJumps lets the wall clocks of the nodes be hours apart and jump forwards
// and backwards, at each start of a node and while it runs, with checkpoints,
// backoff and session timeouts under way: none of them notices.
func ClockJumps(t *testing.T, c *harness.Cluster) {
	f := harness.StartFlusher(c, harness.FlusherConfig{Job: "busy", CheckpointMs: 100, Pause: slowTraffic})
	feed := harness.NewFeed(t, 1, 20)
	stop := feed.Flow(5, traffic)
	cfg := feed.Operator("counter")
	cfg.CheckpointMs = 100
	working := harness.StartOperator(t, cfg, c.Addresses())
	c.WaitStatus("counter", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	const failures = 4
	failing := harness.NewFeed(t, 1, 10)
	failing.Produce(500)
	strategies := map[string]string{"failing-fast": "fixed-delay:4:100", "failing-slowly": "fixed-delay:4:1000"}
	for name, strategy := range strategies {
		bad := failing.Operator(name)
		bad.CheckpointMs, bad.Restart = 50, strategy
		bad.FailAt, bad.FailFile = 300, filepath.Join(t.TempDir(), "failures")
		writeNumber(t, bad.FailFile, failures)
		harness.StartOperator(t, bad, c.Addresses())
	}
	for range 2 * c.Size() {
		attempt := c.MustDescribe("counter").Subtasks[0].Attempt
		standby := harness.StartOperator(t, cfg, c.Addresses())
		waitStandby(c, "counter")
		old := c.Leader()
		c.Restart(old.Index)
		c.WaitForNewLeader(old)
		working.Kill()
		waitAttempt(c, "counter", attempt)
		working = standby
		f.WaitAcked(50)
		k := c.WaitCheckpoint(f.JobID, c.Completed(f.JobID))
		feed.CheckCheckpoint(c, "counter", nil, c.ReadCheckpoint("counter", c.Completed("counter")))
		t.Logf("checkpoint %d at %d ms since 1970, by the leader's clock", k.Id, k.TriggeredMs)
	}
	stop()
	checkFlusher(t, f)
	t.Logf("counter: %d records counted exactly once", harness.Sum(feed.CheckFinal(c, "counter", nil)))
	for name := range strategies {
		failing.CheckFinal(c, name, nil)
		if n := c.MustDescribe(name).Summary.Restarts; n < failures {
			t.Errorf("%s: %d restarts after %d failures", name, n, failures)
		}
	}
	c.VerifyReplicas()
}

// ClockAhead lets a record keep failing while its job's only node restarts with a clock that is an hour ahead. The job goes
// on restarting, because the record has not failed for ten minutes. Once the record passes, the job counts every record exactly once.
// setAhead changes the clock that the node finds at its next start.
func ClockAhead(t *testing.T, c *harness.Cluster, setAhead func()) {
	feed := harness.NewFeed(t, 1, 10)
	feed.Produce(500)
	cfg := feed.Operator("failing")
	cfg.CheckpointMs = 50
	cfg.Restart = "fixed-delay:100000:100"
	cfg.FailAt = 300
	cfg.FailFile = filepath.Join(t.TempDir(), "failures")
	writeNumber(t, cfg.FailFile, 100_000)
	harness.StartOperator(t, cfg, c.Addresses())
	waitRestarts := func(n uint64) {
		c.WaitJob(cfg.Job, "restarts without a suspension", func(d *holdfastv1.JobDescription) error {
			if d.Summary.Restarts < n {
				return fmt.Errorf("it is %s after %d of %d restarts: %v", d.Summary.Status, d.Summary.Restarts, n, d.Reason)
			}
			return nil
		})
	}
	waitRestarts(4)

	setAhead()
	c.Restart(0)
	before := c.WaitJob(cfg.Job, "the job", func(*holdfastv1.JobDescription) error { return nil }).Summary.Restarts
	waitRestarts(before + 5)

	writeNumber(t, cfg.FailFile, 0)
	feed.CheckFinal(c, cfg.Job, nil)
}
