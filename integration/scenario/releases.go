package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Release is a version of a program by what it changes.
type Release struct {
	Name string
	// Change changes the specification; nil: it is as before, and only the release is another one.
	Change func(*harness.OperatorConfig)
	// KillLeader kills the leader when the new process has started.
	KillLeader bool
}

// Releases deploys versions of a program one after the other, again from the first one if there are more to deploy, each by
// starting its process, while records come. The process of
// the version before is there until the new one works. Every record is counted once.
func Releases(t *testing.T, c *harness.Cluster, first harness.OperatorConfig, f *harness.Feed, releases []Release) {
	stop := f.Flow(20, 10*time.Millisecond)
	cfg := first
	before := harness.StartOperator(t, cfg, c.Addresses(), release(1))
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCounted(cfg.Job, 100)
	longest := uint64(0)
	for i := range harness.Releases() {
		r := releases[i%len(releases)]
		if r.Change != nil {
			r.Change(&cfg)
		}
		next := harness.StartOperator(t, cfg, c.Addresses(), release(i+2))
		if r.KillLeader {
			l := c.Leader()
			c.Kill(l.Index)
			c.WaitForNewLeader(l)
			c.Start(l.Index)
		}
		c.WaitJob(cfg.Job, fmt.Sprintf("generation %d (%s)", i+2, r.Name), works(uint32(i+2)))
		c.WaitCounted(cfg.Job, 100)
		d := c.WaitJob(cfg.Job, "the time without output", func(d *holdfastv1.JobDescription) error {
			if newest := d.Generations[len(d.Generations)-1]; newest.WithoutOutputMs == 0 {
				return fmt.Errorf("it is not known of generation %d", newest.Number)
			}
			return nil
		})
		g := d.Generations[len(d.Generations)-1]
		t.Logf("%s: %d ms without output; %s", r.Name, g.WithoutOutputMs, g.Difference)
		longest = max(longest, g.WithoutOutputMs)
		before.Kill()
		before = next
	}
	stop()
	f.CheckFinal(c, cfg.Job, nil)
	t.Logf("%d releases, at most %d ms without output", harness.Releases(), longest)
}

// release returns what a process has in its environment.
func release(n int) string { return fmt.Sprintf("HOLDFAST_RELEASE=r%d", n) }

// works reports whether a generation has the job and all its processes.
func works(number uint32) func(*holdfastv1.JobDescription) error {
	return func(d *holdfastv1.JobDescription) error {
		if d.Summary.Generation != number || d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			return fmt.Errorf("generation %d is %v", d.Summary.Generation, d.Summary.Status)
		}
		return nil
	}
}

// UndoneRelease replaces a program by one that cannot work, while its process is there: that continues from the same state, and
// again when the deployment is undone and only old processes are left.
func UndoneRelease(t *testing.T, c *harness.Cluster, cfg harness.OperatorConfig, f *harness.Feed) {
	stop := f.Flow(20, 10*time.Millisecond)
	harness.StartOperator(t, cfg, c.Addresses(), release(1))
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCounted(cfg.Job, 100)
	bad := cfg
	bad.CheckpointMs, bad.FailFrom, bad.FailFile = 60_000, true, filepath.Join(t.TempDir(), "failures")
	require.NoError(t, os.WriteFile(bad.FailFile, []byte("1000000"), 0o600))
	harness.StartOperator(t, bad, c.Addresses(), release(2))
	d := c.WaitJob(cfg.Job, "the old program", works(3))
	c.WaitCounted(cfg.Job, 100)
	if why := d.Generations[1].GetReason().GetMessage(); !strings.Contains(why, "generation 1 continues") {
		t.Errorf("the history says of the version that failed: %s", why)
	}
	stop()
	f.CheckFinal(c, cfg.Job, nil)
}

// OddReleases deploys what does not go as it should: a version whose predecessor hangs, one that never starts, two at once, and one
// that is undone by ending it while the old program is started again.
func OddReleases(t *testing.T, c *harness.Cluster, cfg harness.OperatorConfig, f *harness.Feed) {
	stop := f.Flow(20, 10*time.Millisecond)
	cfg.StallFile = filepath.Join(t.TempDir(), "stall")
	hangs := harness.StartOperator(t, cfg, c.Addresses(), release(1))
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCheckpoint(cfg.Job, 0)
	require.NoError(t, os.WriteFile(cfg.StallFile, nil, 0o600))
	cfg.StallFile = ""
	second := harness.StartOperator(t, cfg, c.Addresses(), release(2))
	c.WaitJob(cfg.Job, "the version after one that hangs", works(2))
	c.WaitCounted(cfg.Job, 100)
	hangs.Kill()

	never := c.MustDescribe(cfg.Job).Spec
	never.Checkpoint.IntervalMs += 50
	if _, err := c.Submit(never, "never starts"); err != nil {
		t.Fatal(err)
	}
	c.WaitCounted(cfg.Job, 100)
	if err := works(2)(c.MustDescribe(cfg.Job)); err != nil {
		t.Errorf("a version without a process took over: %v", err)
	}

	third, fourth := harness.StartOperator(t, cfg, c.Addresses(), release(3)), harness.StartOperator(t, cfg, c.Addresses(), release(4))
	d := c.WaitJob(cfg.Job, "one of two that came at once", func(d *holdfastv1.JobDescription) error {
		if r := d.Summary.Release; r != "r3" && r != "r4" || d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			return fmt.Errorf("%s is %v", r, d.Summary.Status)
		}
		return nil
	})
	c.WaitCounted(cfg.Job, 100)
	t.Logf("%s has the job", d.Summary.Release)
	third.Kill()
	fourth.Kill()
	c.WaitJob(cfg.Job, "the old program, which stood by", func(d *holdfastv1.JobDescription) error {
		if d.Summary.Release != "r2" || d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			return fmt.Errorf("%s is %v", d.Summary.Release, d.Summary.Status)
		}
		return nil
	})
	c.WaitCounted(cfg.Job, 100)
	stop()
	f.CheckFinal(c, cfg.Job, nil)
	for _, g := range c.MustDescribe(cfg.Job).Generations {
		t.Logf("generation %d, %s: %v, from generation %d", g.Number, g.Release, g.Status, g.RestoredGeneration)
	}
	second.Kill()
}
