package scenario

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// mountAway is how long a mount is missing.
const mountAway = 3 * time.Second

// MountLate takes the directory of all checkpoints away, as where a network file system is
// not mounted, and starts the host of a job again without it. The job waits, and has every
// record once when the mount has come.
func MountLate(t *testing.T, c *harness.Cluster, backend string) {
	feed := harness.NewFeed(t, 1, 100)
	stop := feed.Flow(10, traffic)
	cfg := feed.Operator("mount-" + backend)
	cfg.CheckpointMs, cfg.StateBackend, cfg.Directory, cfg.Incremental, cfg.InlineBytes, cfg.Tolerable = 100, backend, c.CheckpointDir("jobs"), true, 1, 1000
	o := harness.StartOperator(t, cfg, c.Addresses())
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitExported(cfg.Job, c.WaitCheckpoint(cfg.Job, 2).Id)
	host := c.NodeIndex(c.MustDescribe(cfg.Job).Subtasks[0].NodeId)

	mounted := c.Unmount()
	c.Restart(host)
	o.Kill() // its state is gone, also where it was on another node
	harness.StartOperator(t, cfg, c.Addresses(host))
	<-time.After(mountAway)
	if d := c.MustDescribe(cfg.Job); d.Summary.Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
		t.Errorf("a mount that is missing has suspended the job: %v", d.Reason)
	}
	mounted()
	c.WaitCheckpoint(cfg.Job, c.Completed(cfg.Job)+1)
	stop()
	t.Logf("%s: the mount came after %s; %d records counted exactly once", backend, mountAway, harness.Sum(feed.CheckFinal(c, cfg.Job, nil)))
	verifyNewest(t, c, cfg.Job, c.Completed(cfg.Job))
	if err := c.Cancel(cfg.Job); err != nil {
		t.Errorf("cancel %s: %v", cfg.Job, err)
	}
}

// Hidden starts a job whose state one node may not read: where its stream comes to that
// node it is sent on, and the job works.
func Hidden(t *testing.T, c *harness.Cluster, directory string, blind int, hide func()) {
	feed := harness.NewFeed(t, 1, 100)
	stop := feed.Flow(10, traffic)
	cfg := feed.Operator("hidden")
	cfg.CheckpointMs, cfg.StateBackend, cfg.Directory, cfg.InlineBytes = 100, "rocksdb", directory, 1
	first := harness.StartOperator(t, cfg, c.Addresses((blind+1)%c.Size()))
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCheckpoint(cfg.Job, 2)

	hide()
	c.Restart(blind)
	c.WaitCaughtUp(blind)
	first.Kill()
	harness.StartOperator(t, cfg, c.Addresses(blind))
	harness.Until(t, "the job to work on another node", func() error {
		d := c.MustDescribe(cfg.Job)
		st := d.Subtasks[0]
		if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || st.NodeName == c.Node(blind).Name {
			return errorf("it is %s, the subtask %s on %q; reason %v", d.Summary.Status, st.Status, st.NodeName, d.Reason)
		}
		return nil
	})
	stop()
	t.Logf("%d records counted exactly once", harness.Sum(feed.CheckFinal(c, cfg.Job, nil)))
}

// Unavailable is what a storage does for a while.
type Unavailable struct {
	Name  string
	Begin func() (end func())
}

// PassesByItself restarts the operator of a job during each fault of its storage, so that
// it is restored meanwhile: none suspends the job, and in the end every record is counted
// once.
func PassesByItself(t *testing.T, c *harness.Cluster, backend, directory string, faults []Unavailable) {
	feed := harness.NewFeed(t, 1, 100)
	stop := feed.Flow(10, traffic)
	cfg := feed.Operator("passes-" + backend)
	cfg.CheckpointMs, cfg.StateBackend, cfg.Directory, cfg.Incremental, cfg.InlineBytes = 100, backend, directory, true, 1
	o := harness.StartOperator(t, cfg, c.Addresses())
	c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCheckpoint(cfg.Job, 2)
	for _, f := range faults {
		end := f.Begin()
		o.Kill()
		o = harness.StartOperator(t, cfg, c.Addresses())
		<-time.After(2 * time.Second)
		if d := c.MustDescribe(cfg.Job); d.Summary.Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
			t.Fatalf("%s has suspended the job: %v", f.Name, d.Reason)
		}
		end()
		// A checkpoint may come before the first record of an attempt. Attempts that are killed after such a one have ended without
		// progress, and the last one would look for a record to blame, slowly, for a minute.
		began, written := time.Now(), feed.Heads()[0]
		harness.Until(t, "a checkpoint with the records that came during the fault", func() error {
			if at := c.WaitCheckpoint(cfg.Job, 0).Acks[0].Positions[0].NextOffset; at < written {
				return errorf("the newest is at %d of %d", at, written)
			}
			return nil
		})
		t.Logf("%s: caught up %s later", f.Name, time.Since(began).Round(time.Millisecond))
	}
	stop()
	t.Logf("%d records counted exactly once", harness.Sum(feed.CheckFinal(c, cfg.Job, nil)))
	if err := c.Cancel(cfg.Job); err != nil {
		t.Errorf("cancel %s: %v", cfg.Job, err)
	}
}

// NeverHeals submits a job whose storage refuses what no time heals: that is told to who
// submits it, and no job is made.
func NeverHeals(t *testing.T, c *harness.Cluster, directory string, f Unavailable, message string) {
	defer f.Begin()()
	_, err := c.SubmitFrom(harness.FlusherConfig{Job: "refused", StateBackend: "filesystem", CheckpointMs: 100, Directory: directory}.Spec(), nil)
	refusedWith(t, f.Name, err, "INVALID_JOB_SPEC", message)
}
