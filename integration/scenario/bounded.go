package scenario

import (
	"cmp"
	"slices"
	"strconv"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// anHour is an interval of checkpoints that no test waits for.
const anHour = 3_600_000

// BoundedSource counts a source that ends: behind a last checkpoint, for which nobody
// waits a whole interval, the job is FINISHED, its operators exit with success, and its
// state is gone with it.
func BoundedSource(t *testing.T, c *harness.Cluster) {
	const limit = 800
	for _, b := range []struct {
		parallelism  int
		checkpointMs int64
		backend      string
	}{{1, 50, ""}, {2, 50, ""}, {2, anHour, ""}, {1, anHour, "filesystem"}, {1, 0, ""}} {
		job := "bounded-" + strconv.Itoa(b.parallelism) + "-" + strconv.FormatInt(b.checkpointMs, 10) + cmp.Or(b.backend, "memory")
		feed := harness.NewFeed(t, b.parallelism, 10)
		feed.Produce(limit + 200)
		cfg := feed.Operator(job)
		cfg.CheckpointMs, cfg.Limit, cfg.Parallelism, cfg.Print, cfg.StateBackend = b.checkpointMs, limit, b.parallelism, true, b.backend
		o := harness.StartOperator(t, cfg, c.Addresses())
		d := c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		if code := o.WaitExit(t); code != 0 {
			t.Errorf("the operator of a finished job exited with %d", code)
		}
		checkPrinted(t, feed, limit, o)
		for _, st := range d.Subtasks {
			if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
				t.Errorf("subtask %d of a finished job is %s", st.Index, st.Status)
			}
		}
		if b.checkpointMs != 0 {
			checkLastCheckpoint(t, c, job, b.parallelism, limit)
		}
		t.Logf("%s: FINISHED, %d checkpoints completed", job, d.CheckpointCounts.Completed)
	}
}

// BoundedKills kills the operator and the leader of a job whose source ends: every record is counted exactly once, and the job is FINISHED behind a
// last checkpoint (invariants 3 and 10, protocol 8.2).
func BoundedKills(t *testing.T, c *harness.Cluster, backend string) {
	const limit, rounds = 1600, 3
	feed := harness.NewFeed(t, 2, 10)
	cfg := feed.Operator("bounded")
	cfg.CheckpointMs, cfg.Limit, cfg.Print, cfg.HeadFile, cfg.StateBackend = 100, limit, true, true, backend
	operators := []*harness.Operator{harness.StartOperator(t, cfg, c.Addresses())}
	c.WaitStatus("bounded", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	for n := range rounds {
		feed.Produce(limit / (rounds + 1))
		c.WaitCheckpoint("bounded", 0)
		o := operators[n]
		harness.Until(t, "records behind a kill", func() error {
			if at := o.Head(); at < int64(n*limit/(rounds+1)+1) {
				return errorf("it is at %d", at)
			}
			return nil
		})
		operators = append(operators, harness.StartOperator(t, cfg, c.Addresses()))
		o.Kill()
		old := c.Leader()
		c.Kill(old.Index)
		c.WaitForNewLeader(old)
		c.Start(old.Index)
	}
	feed.Produce(limit)
	c.WaitStatus("bounded", holdfastv1.JobStatus_JOB_STATUS_FINISHED)
	if code := operators[rounds].WaitExit(t); code != 0 {
		t.Errorf("the operator of a finished job exited with %d", code)
	}
	checkPrinted(t, feed, limit, operators...)
	checkLastCheckpoint(t, c, "bounded", feed.Partitions, limit)
	c.VerifyReplicas()
}

// checkPrinted compares what the operators of a job have printed with its records: of
// each key every number up to how often it is there, and none above. What an attempt
// printed behind its newest checkpoint is there again.
func checkPrinted(t *testing.T, feed *harness.Feed, limit int64, operators ...*harness.Operator) {
	t.Helper()
	limits := map[uint32]int64{}
	for p := range feed.Partitions {
		limits[uint32(p)] = limit
	}
	seen := map[string]map[int64]bool{}
	for _, o := range operators {
		lines, err := harness.ParseLines(o.Output())
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range lines {
			if seen[l.Key] == nil {
				seen[l.Key] = map[int64]bool{}
			}
			seen[l.Key][l.Count] = true
		}
	}
	want := harness.RecordCounts(feed.Seed, nil, limits, feed.Keys)
	for key, n := range want {
		for i := int64(1); i <= n; i++ {
			if !seen[key][i] {
				t.Fatalf("(%s,%d) was never printed, and the key is there %d times", key, i, n)
			}
		}
		if seen[key][n+1] {
			t.Fatalf("(%s,%d) was printed, and the key is there %d times", key, n+1, n)
		}
	}
	t.Logf("%d records counted exactly once by %d operators", harness.Sum(want), len(operators))
}

// checkLastCheckpoint looks at the newest completed checkpoint of a job that has
// finished: its cut is behind everything.
func checkLastCheckpoint(t *testing.T, c *harness.Cluster, job string, partitions int, limit int64) {
	t.Helper()
	all := c.Checkpoints(job).Checkpoints
	i := slices.IndexFunc(all, func(k *holdfastv1.Checkpoint) bool {
		return k.Status == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED
	})
	if i < 0 {
		t.Fatalf("%s finished without a completed checkpoint", job)
	}
	n := 0
	for _, a := range all[i].Acks {
		for _, p := range a.Positions {
			n++
			if p.NextOffset != limit {
				t.Errorf("the last checkpoint of %s, %d, is at %d of partition %d; the source ends at %d", job, all[i].Id, p.NextOffset, p.Partition, limit)
			}
		}
	}
	if n != partitions {
		t.Errorf("the last checkpoint of %s has positions of %d partitions, want %d", job, n, partitions)
	}
}
