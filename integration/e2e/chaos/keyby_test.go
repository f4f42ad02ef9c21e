//go:build full

package chaos

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
)

// TestKeyBy_EachRoleKilled counts a topic at parallelism 4, where records go to the subtask that has their key, while every
// role of the cluster dies: state, positions and exactly-once output are those of the input.
func TestKeyBy_EachRoleKilled(t *testing.T) {
	for _, backend := range []string{"filesystem", "memory"} {
		t.Run(backend, func(t *testing.T) {
			r := keyBy(t, backend, 4)
			stop := r.Feed.Flow(2, 20*time.Millisecond)
			r.KillEachRole(chaos.Session)
			stop()
			_, v := r.Finish()
			t.Logf("%+v", v)
			if err := v.Err(r.Job.Guarantee); err != nil {
				t.Error(err)
			}
			r.C.VerifyReplicas()
		})
	}
}

// TestKeyBy_RollingUpgrade upgrades the nodes under a job whose checkpoints are far apart. Its subtasks move at a checkpoint of their
// own: with an at-least-once sink every record that was processed again would be seen twice.
func TestKeyBy_RollingUpgrade(t *testing.T) {
	for backend, guarantee := range map[string]string{"filesystem": job.AtLeastOnce, "memory": job.ExactlyOnce} {
		t.Run(backend, func(t *testing.T) {
			next := harness.Binary(t, harness.NextBuild)
			r := chaos.NewRun(t, harness.Processes(t, harness.Options{}), kafka.Shared(t), harness.Seed(), 4, 100, guarantee)
			r.Job.Interval, r.Job.Backend, r.Job.KeyBy, r.Job.Maps = 10*time.Second, backend, true, 1
			if backend != "memory" {
				r.Job.Directory = r.C.CheckpointDir(r.Job.Name)
			}
			r.StartAt(4)
			stop := r.Feed.Flow(2, 20*time.Millisecond)
			r.Upgrade(next)
			stop()
			_, v := r.Finish()
			d := r.C.MustDescribe(r.Job.Name)
			t.Logf("%+v; the region moved %d times", v, d.Summary.Restarts)
			if err := v.Err(job.ExactlyOnce); err != nil {
				t.Error(err)
			}
			if d.Summary.Restarts == 0 || len(d.Exceptions) > 0 {
				t.Errorf("want moves, and no attempt that was lost: %v", d.Exceptions)
			}
			r.C.VerifyReplicas()
		})
	}
}

// keyBy starts a job of a source, a function without a state, and one that counts by key, on three nodes. One of its processes
// is more than it needs.
func keyBy(t *testing.T, backend string, parallelism int) *chaos.Run {
	t.Helper()
	r := chaos.NewRun(t, harness.Processes(t, harness.Options{SessionTimeout: chaos.Session}), kafka.Shared(t), harness.Seed(), 4, 100, job.ExactlyOnce)
	r.Job.Interval, r.Job.Backend, r.Job.KeyBy, r.Job.Maps = 200*time.Millisecond, backend, true, 1
	if backend != "memory" {
		r.Job.Directory = r.C.CheckpointDir(r.Job.Name)
	}
	r.StartAt(parallelism)
	return r
}

// TestKeyBy_Rescales lets the same program take its job over with another parallelism, and then begin from savepoints with
// others, while records come: each is counted once.
func TestKeyBy_Rescales(t *testing.T) {
	r := keyBy(t, "filesystem", 1)
	stop := r.Feed.Flow(2, 20*time.Millisecond)
	for _, parallelism := range []int{4, 2} {
		r.TakeOver(parallelism)
		r.WaitProgress()
	}
	for _, parallelism := range []int{1, 4, 1} {
		r.Job.Restore = r.StopWithSavepoint()
		r.Job.Name = harness.RandomName("job")
		r.StartAt(parallelism)
		r.WaitProgress()
	}
	stop()
	_, v := r.Finish()
	t.Logf("%+v", v)
	if err := v.Err(r.Job.Guarantee); err != nil {
		t.Error(err)
	}
	r.C.VerifyReplicas()
}
