package scenario

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// SinkTargetAway takes the target away for some units: checkpoints go on, their output waits
// in the storage, and comes, once, when the target is back.
func SinkTargetAway(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget, away func(bool), units uint32) {
	cfg.Sink = target.spec()
	f := harness.StartFlusher(c, cfg)
	(&sinkKills{t: t, c: c, f: f}).progress()
	away(true)
	c.WaitJob(f.JobID, fmt.Sprintf("%d units that wait", units), func(d *holdfastv1.JobDescription) error {
		if n := d.Sinks[0].Units; n < units {
			return fmt.Errorf("%d units wait", n)
		}
		return nil
	})
	away(false)
	checkOutput(t, c, f, target)
}

// SinkTargetFull takes the target away until the operator stands still because nothing more
// of its output is taken. What waits then is bounded; checkpoints may go on or not.
// When the target is back everything comes, once.
func SinkTargetFull(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget, away func(bool), most uint64) {
	cfg.Sink = target.spec()
	f := harness.StartFlusher(c, cfg)
	(&sinkKills{t: t, c: c, f: f}).progress()
	away(true)
	waitStill(t, f)
	d := c.MustDescribe(f.JobID)
	var bytes, units uint64
	for _, s := range d.Sinks {
		bytes += s.Bytes
		units += uint64(s.Units)
	}
	t.Logf("the operator waits; %d units with %d bytes wait for the topic", units, bytes)
	if bytes > most {
		t.Errorf("%d bytes wait for the topic, at most %d are allowed", bytes, most)
	}
	if d.Summary.Restarts != 0 {
		t.Errorf("%d attempts began anew while the topic was away", d.Summary.Restarts)
	}
	before := f.Stats().Flushes
	away(false)
	harness.Until(t, "the operator to go on", func() error {
		if n := f.Stats().Flushes; n <= before {
			return fmt.Errorf("%d flushes, as before", n)
		}
		return nil
	})
	checkOutput(t, c, f, target)
}

// waitStill waits until a flusher sends nothing, since its output is not taken.
func waitStill(t *testing.T, f *harness.Flusher) {
	t.Helper()
	const still = 20 // looks in a row
	last, same, waits := int64(-1), 0, 0
	harness.Until(t, "the operator to stand still", func() error {
		s := f.Stats()
		if s.Flushes != last || s.Waits == waits {
			last, same = s.Flushes, 0
		} else {
			same++
		}
		waits = s.Waits
		if err := f.Err(); err != nil {
			return harness.Stop("%v", err)
		}
		if same < still {
			return fmt.Errorf("%d flushes were made", s.Flushes)
		}
		return nil
	})
}

// SinkEarlyCheckpoint emits many times of what a spool may have, in a job whose
// checkpoints are an hour apart: each half a spool begins one, nobody waits for the hour.
func SinkEarlyCheckpoint(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget, spool int64) {
	cfg.Sink, cfg.CheckpointMs = target.spec(), 3_600_000
	f := harness.StartFlusher(c, cfg)
	want := 6 * spool / int64(cfg.OutputSize*f.Config.Ops)
	harness.Until(t, "output of six spools", func() error {
		if err := f.Err(); err != nil {
			return harness.Stop("%v", err)
		}
		if n := f.Stats().Flushes; n < want {
			return fmt.Errorf("%d of %d flushes", n, want)
		}
		return nil
	})
	f.Quiesce()
	n := harness.Completed(c.Checkpoints(f.JobID)).GetId()
	if n < 3 {
		t.Errorf("%d checkpoints completed for six spools of output, want 3 at least", n)
	}
	// One that was begun early may still be pending, and may be from before the end.
	var last uint64
	harness.Until(t, "a checkpoint to begin", func() error {
		r, err := c.Trigger(f.JobID, harness.RandomName("trigger"))
		last = r.GetCheckpointId()
		if err != nil && harness.FailureOf(err).Reason != "CHECKPOINT_PENDING" {
			return harness.Stop("%v", err)
		}
		return err
	})
	checkOutputAt(t, c, f, target, c.WaitCheckpoint(f.JobID, last-1))
	if k := c.MustDescribe(f.JobID).Summary; k.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING || k.Restarts != 0 {
		t.Errorf("the job is %v with %d restarts", k.Status, k.Restarts)
	}
}

// SinkSpoolAway takes away where the hosts keep output: attempts end with the reason, since
// none of it is kept, and nothing is lost or doubled once there is room again.
func SinkSpoolAway(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target SinkTarget) {
	cfg.Sink = target.spec()
	f := harness.StartFlusher(c, cfg)
	k := &sinkKills{t: t, c: c, f: f, err: target.Err}
	k.progress()
	var blocked []string
	for i := range c.Size() {
		dir := filepath.Join(c.Node(i).DataDir, "state", "sink.spool")
		require.NoError(t, errors.Join(os.RemoveAll(dir), os.MkdirAll(filepath.Dir(dir), 0o700), os.WriteFile(dir, nil, 0o600)))
		blocked = append(blocked, dir)
	}
	c.WaitJob(f.JobID, "attempts that end for want of a spool", func(d *holdfastv1.JobDescription) error {
		n := 0
		for _, x := range d.Exceptions {
			if strings.Contains(x.Error.GetMessage(), "look at the disk of state.directory") {
				n++
			}
		}
		if n == 0 {
			return fmt.Errorf("%d ended for that, %d in all: %v", n, d.Summary.Restarts, d.Exceptions)
		}
		return nil
	})
	for _, path := range blocked {
		require.NoError(t, os.Remove(path))
	}
	k.progress()
	checkOutput(t, c, f, target)
}
