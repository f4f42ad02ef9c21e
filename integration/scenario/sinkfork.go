package scenario

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// SinkFork begins a job from a savepoint of one that goes on. Both publish what the
// savepoint has and that was not published, once together; behind it each publishes its
// own, the second into a topic of its own (rule E15). Without --fork it is refused.
func SinkFork(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target, second SinkTarget, away func(bool)) {
	old := startLeft(t, c, cfg, target, away, 2)
	path := c.Savepoint(old.JobID, c.CheckpointDir("savepoints"))
	d, err := c.DescribeSnapshot(path)
	require.NoError(t, err)
	checkWaiting(t, path, d.Sinks, 2)
	forkCfg := old.Config
	forkCfg.Sink = second.spec()
	for mode, want := range map[holdfastv1.OutputMode]string{
		holdfastv1.OutputMode_OUTPUT_MODE_UNSPECIFIED: "use --fork", holdfastv1.OutputMode_OUTPUT_MODE_TAKE_OVER: "use --fork",
	} {
		forkCfg.Job = harness.RandomName("refused")
		_, err := c.SubmitFrom(forkCfg.Spec(), &holdfastv1.RestoreFrom{Path: path, OutputMode: mode})
		refusedWith(t, fmt.Sprintf("a restore beside the running job with %s", mode), err, "RESTORE_FAILED", want)
	}
	fork := restoreSinks(c, forkCfg, 4, &holdfastv1.RestoreFrom{Path: path, OutputMode: holdfastv1.OutputMode_OUTPUT_MODE_FORK})
	away(false)
	waitOwnSinks(c, fork)
	checkOutput(t, c, old, target)
	// What is before the cut is in the first topic, once.
	checkOutput(t, c, fork, SinkTarget{Topic: second.Topic, Properties: second.Properties, Err: second.Err, Read: func() ([]harness.Output, error) {
		own, err := second.Read()
		return append(outputBefore(fork.Config, cutOf(d, fork.Config.Partitions)), own...), err
	}})
	c.VerifyReplicas()
}

// outputBefore returns the output of a flusher before a cut.
func outputBefore(cfg harness.FlusherConfig, cut map[uint32]int64) (out []harness.Output) {
	for p, flushes := range cut {
		for n := range flushes {
			for i := range cfg.Ops {
				out = append(out, harness.OutputOf(p, n, i))
			}
		}
	}
	return out
}

// SinkOtherCluster restores a job in another cluster, which cannot know what became of
// it: it must be told. Then the cluster that is said to be over for good comes back, and
// goes on with the job as if nothing had happened: its publishers change nothing.
func SinkOtherCluster(t *testing.T, c *harness.Cluster, other func() *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget, away func(bool)) {
	old := startLeft(t, c, cfg, target, away, 2)
	path := c.Savepoint(old.JobID, c.CheckpointDir("savepoints"))
	cut := c.Completed(old.JobID)
	c.WaitCheckpoint(old.JobID, cut+2) // with output that is given up
	c.KillAll()

	c2 := other()
	d, err := c2.DescribeSnapshot(path)
	require.NoError(t, err)
	checkWaiting(t, path, d.Sinks, 2)
	nextCfg := old.Config
	nextCfg.Job, nextCfg.Directory = harness.RandomName("refused"), c2.CheckpointDir("restored")
	_, err = c2.SubmitFrom(nextCfg.Spec(), &holdfastv1.RestoreFrom{Path: path})
	refusedWith(t, "a restore of another cluster's job", err, "RESTORE_FAILED", "use --take-over")
	next := restoreSinks(c2, nextCfg, 2, &holdfastv1.RestoreFrom{Path: path, OutputMode: holdfastv1.OutputMode_OUTPUT_MODE_TAKE_OVER})
	away(false)
	waitOwnSinks(c2, next)
	checkOutput(t, c2, next, target)
	next.Continue()

	c.StartAll()
	c.WaitJob(old.JobID, "the sinks to be found closed, and checkpoints to go on", func(d *holdfastv1.JobDescription) error {
		for _, s := range d.Sinks {
			if s.Problem == nil || !strings.Contains(s.Problem.Message, "closed") {
				return fmt.Errorf("%s is published through %d; problem %v", s.Id, s.Published, s.Problem)
			}
		}
		if d.Summary.LatestCompletedCheckpoint <= cut+4 {
			return fmt.Errorf("the newest checkpoint is %d, that of the savepoint was %d", d.Summary.LatestCompletedCheckpoint, cut)
		}
		return nil
	})
	checkOutput(t, c2, next, target)
	t.Logf("the old cluster is back at checkpoint %d, and has published nothing", c.Completed(old.JobID))
}

// SinkZombie freezes the node that publishes for a job while output goes on, restores the
// job without it, and lets it go on when the restored one has published: it changes
// nothing (rules E8 and E15).
func SinkZombie(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget, away func(bool)) {
	old := startLeft(t, c, cfg, target, away, 4)
	away(false)
	zombie := c.NodeIndex(c.MustDescribe(old.JobID).Sinks[0].NodeId)
	if zombie < 0 {
		zombie = c.Leader().Index
	}
	freeze(t, c, zombie)
	path := cancelWritten(t, c, old.JobID)
	old.Close()
	next := restoreSinks(c, old.Config, 4, &holdfastv1.RestoreFrom{Path: path})
	waitOwnSinks(c, next)
	checkOutput(t, c, next, target)
	next.Continue()
	c.Thaw(zombie)
	c.WaitForAllToKnow()
	c.WaitCaughtUp(zombie)
	checkOutput(t, c, next, target)
	c.VerifyReplicas()
}
