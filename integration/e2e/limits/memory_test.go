//go:build full

package limits

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/harness/testop"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

func TestMain(m *testing.M) { testop.Main(m) }

const nodeMemory = 300 << 20

// beside runs a test on three small nodes, next to a counter with an exactly-once sink. No node may die, and the counter must neither restart
// nor miscount. HOLDFAST_TEST_HOG_TIME repeats the test on the same nodes for that long.
func beside(t *testing.T, test func(t *testing.T, c *harness.Cluster)) {
	harness.RequireEnv(t, harness.EnvBin)
	// Nodes at their limit collect garbage most of the time, and three of them can keep two cores busy for longer than the default timeout.
	c := harness.Processes(t, harness.Options{DataLimit: nodeMemory, Flags: []string{"--raft-heartbeat-timeout", "3s", "--raft-leader-lease", "3s"}})
	r := chaos.NewRun(t, c, kafka.Shared(t), harness.Seed(), 1, 100, job.ExactlyOnce)
	r.Job.Interval, r.Job.Timeout = 2*time.Second, 2*time.Minute
	r.Feed.Produce(10)
	r.Start()
	r.WaitRunning(0)
	stop := r.Feed.Flow(1, 100*time.Millisecond)
	var peaks []func() harness.Peak
	for i := range c.Size() {
		peaks = append(peaks, harness.WatchMemory(t, c.Pid(i)))
	}
	length, _ := time.ParseDuration(os.Getenv("HOLDFAST_TEST_HOG_TIME"))
	for began, again := time.Now(), true; again; again = time.Since(began) < length && !t.Failed() {
		t.Run("round", func(t *testing.T) { test(t, c.For(t)) })
	}
	stop()
	for i, peak := range peaks {
		if status, ended := c.Ended(i); ended {
			t.Fatalf("node %d ended with status %d", i, status)
		}
		t.Logf("node %d had at most %d MiB", i, peak().Data>>20)
	}
	if _, v := r.Finish(); v.Err(job.ExactlyOnce) != nil {
		t.Errorf("the job beside it: %v", v.Err(job.ExactlyOnce))
	}
	if d := c.MustDescribe(r.Job.Name); d.Summary.Restarts > 0 {
		t.Errorf("the job beside it restarted %d times: %v", d.Summary.Restarts, d.Exceptions)
	}
}

func outgrows(t *testing.T, backend string) {
	beside(t, func(t *testing.T, c *harness.Cluster) {
		scenario.Outgrows(t, c, scenario.LargeState{Backend: backend, ValueBytes: 50_000, Keys: 60_000, Records: 6000, Limit: nodeMemory})
		if backend != "rocksdb" {
			wantLogged(t, c, "does not fit into the memory budget", "job_name=hog-")
		}
	})
}

// wantLogged looks for a line with all of some texts in the logs of the nodes.
func wantLogged(t *testing.T, c *harness.Cluster, texts ...string) {
	t.Helper()
	for i := range c.Size() {
	lines:
		for line := range strings.Lines(c.Log(i)) {
			for _, text := range texts {
				if !strings.Contains(line, text) {
					continue lines
				}
			}
			return
		}
	}
	t.Errorf("no node has logged %q", texts)
}

func TestHog_Filesystem(t *testing.T) { outgrows(t, "filesystem") }
func TestHog_Memory(t *testing.T)     { outgrows(t, "memory") }
func TestHog_RocksDB(t *testing.T)    { outgrows(t, "rocksdb") }
