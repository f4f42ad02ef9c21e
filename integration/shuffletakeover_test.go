package integration

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestShuffle_TakesOverAtAnotherParallelism lets each new version of a program continue the one before it at another parallelism, while that
// runs: from one chain to several vertices, to more of them, and back.
func TestShuffle_TakesOverAtAnotherParallelism(t *testing.T) {
	for _, backend := range []string{"memory", "filesystem"} {
		t.Run(backend, func(t *testing.T) {
			c := harness.InProcess(t, harness.Options{})
			c.Until("the newest cluster version", func() error { return atVersion(c, 5) })
			cfg := harness.ShufflerConfig{Job: "rescaled", CheckpointMs: 100, Records: 6000, StateBackend: backend}
			if backend != "memory" {
				cfg.Directory = c.CheckpointDir("rescaled")
			}
			var f *harness.Shuffler
			for _, n := range []struct{ sources, counters int }{{1, 1}, {1, 4}, {2, 3}, {1, 1}, {2, 2}} {
				cfg.Sources, cfg.Counters = n.sources, n.counters
				cfg.CheckpointMs++ // else the program of an earlier generation stands by
				f = harness.StartShuffler(c, cfg)
				c.WaitCheckpoint(f.JobID, c.WaitCheckpoint(f.JobID, 0).Id)
			}
			f.WaitCounted(true)
			f.Finish()
			c.WaitStatus(f.JobID, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		})
	}
}
