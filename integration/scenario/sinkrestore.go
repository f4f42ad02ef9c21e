package scenario

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// waitingUnits are how many completed checkpoints of a job are not published when it is
// left.
const waitingUnits = 3

// SinkSnapshot is what a job is restored from.
type SinkSnapshot int

// The snapshots.
const (
	// RetainedCheckpoint is what stays of a job that was cancelled.
	RetainedCheckpoint SinkSnapshot = iota
	// MovedSavepoint was taken with the end of the job, and then moved elsewhere.
	MovedSavepoint
)

// SinkRestoreCase is one restore of a job whose newest output nobody has published.
type SinkRestoreCase struct {
	From SinkSnapshot
	// Slots of the job, and of the restored one.
	Slots, Then int
}

// SinkRestore ends a job for good between COMPLETED and publishing, and restores another
// one from what it has left. The output that was not published is published once, under
// the old ids, before any of the new job (rules E14 and E15 of docs/internals/exactly-once.md).
// away takes the topics away, or brings them back.
func SinkRestore(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget, away func(bool), r SinkRestoreCase) {
	old := startLeft(t, c, cfg, target, away, r.Slots)
	path := left(t, c, old, r.From)
	d, err := c.DescribeSnapshot(path)
	require.NoError(t, err)
	checkWaiting(t, path, d.Sinks, r.Slots)
	verifyClean(t, c, path)
	next := restoreSinks(c, old.Config, r.Then, &holdfastv1.RestoreFrom{Path: path})
	away(false)
	waitOwnSinks(c, next)
	checkOutput(t, c, next, target)
	if from := c.MustDescribe(old.JobID); len(from.Sinks) > 0 {
		t.Errorf("the job that was taken over still has %v", from.Sinks)
	}
	c.VerifyReplicas()
}

// startLeft runs a job until it has published something, and has more than that to
// publish while the topics are away.
func startLeft(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget, away func(bool), slots int) *harness.Flusher {
	t.Helper()
	cfg.Slots, cfg.Partitions, cfg.CoPartitioned = slots, 4, true
	cfg = withOutput(cfg, target)
	f := harness.StartFlusher(c, cfg)
	(&sinkKills{t: t, c: c, f: f}).progress()
	away(true)
	waitWaiting(c, f)
	return f
}

// withOutput gives a job a sink, checkpoints, and a load that the topics can follow.
func withOutput(cfg harness.FlusherConfig, target SinkTarget) harness.FlusherConfig {
	cfg.Sink, cfg.Retention = target.spec(), holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_RETAIN_ON_CANCELLATION
	if cfg.CheckpointMs == 0 {
		cfg.CheckpointMs = 100
	}
	if cfg.Pause == 0 {
		cfg.Pause = traffic
	}
	return cfg
}

// waitWaiting waits until every sink of a job has output that is not published.
func waitWaiting(c *harness.Cluster, f *harness.Flusher) {
	c.WaitJob(f.JobID, "output that is not published", func(d *holdfastv1.JobDescription) error {
		for _, s := range d.Sinks {
			if s.Units < waitingUnits || s.Records == 0 {
				return fmt.Errorf("%s has %d units with %d records", s.Id, s.Units, s.Records)
			}
		}
		return nil
	})
}

// checkWaiting fails unless a snapshot has output of each of the sinks, which the test is
// about.
func checkWaiting(t *testing.T, path string, sinks []*holdfastv1.SinkDescription, want int) {
	t.Helper()
	units, records := uint32(0), uint64(0)
	for _, s := range sinks {
		if s.Units == 0 {
			t.Fatalf("%s has nothing of the sink %s, so this shows nothing", path, s.Id)
		}
		units, records = units+s.Units, records+s.Records
	}
	if len(sinks) != want {
		t.Fatalf("%s has %d sinks, want %d", path, len(sinks), want)
	}
	t.Logf("%s has %d units with %d records of %d sinks that nobody has published", path, units, records, want)
}

// left ends a job and tells the snapshot that is left of it.
func left(t *testing.T, c *harness.Cluster, f *harness.Flusher, what SinkSnapshot) (path string) {
	t.Helper()
	defer f.Close()
	if what == MovedSavepoint {
		path := c.StopWithSavepoint(f.JobID, c.CheckpointDir("savepoints"), false)
		return c.Move(path, c.CheckpointDir("moved-"+f.JobID))
	}
	return cancelWritten(t, c, f.JobID)
}

// cancelWritten cancels a job, waits until the _metadata of all that it keeps is written,
// and tells where the newest is.
func cancelWritten(t *testing.T, c *harness.Cluster, job string) (path string) {
	t.Helper()
	require.NoError(t, c.Cancel(job))
	c.Until("the checkpoints that the job keeps to be written", func() error {
		path = ""
		for _, k := range c.Checkpoints(job).Checkpoints {
			switch {
			case k.Retained && k.ExternalPath == "":
				return fmt.Errorf("checkpoint %d is not", k.Id)
			case k.Retained && path == "":
				path = k.ExternalPath
			}
		}
		return nil
	})
	return path
}

// restoreSinks starts a job like another one from a snapshot.
func restoreSinks(c *harness.Cluster, cfg harness.FlusherConfig, slots int, from *holdfastv1.RestoreFrom) *harness.Flusher {
	cfg.Job, cfg.Slots, cfg.Restore, cfg.Addresses = harness.RandomName("restored"), slots, from, nil
	return harness.StartFlusher(c, cfg)
}

// waitOwnSinks waits until a restored job has finished the sinks of the one before it.
func waitOwnSinks(c *harness.Cluster, f *harness.Flusher) {
	c.WaitJob(f.JobID, "the sinks of the job before to be finished", func(d *holdfastv1.JobDescription) error {
		for _, s := range d.Sinks {
			if s.Border > 0 {
				return fmt.Errorf("%s is published through %d of %d; problem %v", s.Id, s.Published, s.Border, s.Problem)
			}
		}
		return nil
	})
}

// SinkTakeOver deploys a version of a program with other parallelism while output of the old one waits for its topic. All of it
// is published once, and before any of the new version (rules E14 and E15 of docs/internals/exactly-once.md).
func SinkTakeOver(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget, away func(bool)) {
	old := startLeft(t, c, cfg, target, away, 2)
	cfg = old.Config
	cfg.Slots, cfg.Addresses = 4, nil
	next := harness.StartFlusher(c, cfg)
	c.WaitJob(cfg.Job, "the new parallelism", func(d *holdfastv1.JobDescription) error {
		if len(d.Subtasks) != cfg.Slots {
			return fmt.Errorf("the job has %d subtasks", len(d.Subtasks))
		}
		return works(1)(d) // a rescale keeps the number of the generation
	})
	old.Close()
	away(false)
	waitOwnSinks(c, next)
	checkOutput(t, c, next, target)
	c.VerifyReplicas()
}
