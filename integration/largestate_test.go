//go:build full

package integration

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// The job of these tests visits its keys in rounds. Each key has a ballast that never changes, and the number of its visits. Both follow from
// the record, so every round compares every key.
const (
	visitedJob                 = "visited"
	visitedSplits, visitedKeys = 4, 900 // keys in each split
	ballastBytes               = 20_000
	visitedBytes               = visitedSplits * visitedKeys * ballastBytes
)

type visit struct{ Key, Round int64 }

type visitor struct {
	t       *testing.T
	withTTL bool
	visits  *atomic.Int64

	count   *holdfast.ValueState[int64]
	ballast *holdfast.ValueState[[]byte]
}

func (v *visitor) Open(ctx holdfast.RuntimeContext) (err error) {
	count := holdfast.ValueStateDescriptor[int64]{Name: "count"}
	if v.withTTL {
		count.TTL = hour
	}
	if v.count, err = holdfast.GetState(ctx, count); err == nil {
		v.ballast, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[[]byte]{Name: "ballast"})
	}
	return err
}

func (v *visitor) FlatMap(x visit, _ holdfast.Collector[string]) error {
	count, err := v.count.Value()
	ballast, err2 := v.ballast.Value()
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	want := make([]byte, ballastBytes)
	_, _ = rand.NewChaCha8([32]byte{byte(x.Key), byte(x.Key >> 8)}).Read(want)
	if x.Round == 0 {
		ballast, err = want, v.ballast.Update(want)
	}
	if (count != x.Round || !bytes.Equal(ballast, want)) && !v.t.Failed() {
		v.t.Errorf("in round %d, key %d has the count %d and %d bytes of ballast", x.Round, x.Key, count, len(ballast))
	}
	v.visits.Add(1)
	return errors.Join(err, v.count.Update(count+1))
}

type visited struct {
	*harness.Cluster
	t      *testing.T
	rate   float64
	visits atomic.Int64
}

// start runs a version of the program until the test ends or stop is called.
func (c *visited) start(withTTL bool) (stop func()) {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env.EnableCheckpointing(200 * time.Millisecond)
	env.SetCheckpointStorage(c.CheckpointDir("jobs"))
	env.SetStateBackend(holdfast.RocksDBStateBackend{})
	visits := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Splits: visitedSplits, RecordsPerSecond: c.rate}),
		func(r holdfast.Record) (visit, error) {
			return visit{int64(r.Partition)*visitedKeys + r.Offset%visitedKeys, r.Offset / visitedKeys}, nil
		})
	holdfast.FlatMap(holdfast.KeyBy(visits, func(x visit) int64 { return x.Key }), "visitor", &visitor{t: c.t, withTTL: withTTL, visits: &c.visits}).Print()
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() { c.t.Log("the program has ended:", env.Execute(ctx, visitedJob)) })
	c.t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

// round waits until the job has visited each key and has then completed checkpoints.
func (c *visited) round() {
	c.t.Helper()
	c.WaitStatus(visitedJob, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	until := c.visits.Load() + visitedSplits*visitedKeys*5/4
	c.Until("a round of visits", func() error {
		if left := until - c.visits.Load(); left > 0 {
			return fmt.Errorf("%d are left: %v", left, c.MustDescribe(visitedJob).Reason)
		}
		return nil
	})
	c.WaitCheckpoint(visitedJob, c.Completed(visitedJob)+1)
}

// replace checks that a change makes another job, which has all state but does not upload it again.
func (c *visited) replace(what string, change func(context.Context, holdfastv1.JobServiceClient) error) {
	c.t.Helper()
	old := c.MustDescribe(visitedJob).Summary.JobId
	require.NoError(c.t, c.Anywhere(what, func(ctx context.Context, conn *grpc.ClientConn) error {
		return change(ctx, holdfastv1.NewJobServiceClient(conn))
	}))
	c.WaitJob(visitedJob, what, func(d *holdfastv1.JobDescription) error {
		if d.Summary.JobId == old {
			return errors.New("the old job still runs")
		}
		return nil
	})
	c.WaitCheckpoint(visitedJob, 0)
	first := slices.MinFunc(c.Checkpoints(visitedJob).Checkpoints, func(a, b *holdfastv1.Checkpoint) int { return cmp.Compare(a.Id, b.Id) })
	uploaded := uint64(0)
	for _, a := range first.Acks {
		uploaded += a.UploadedBytes
	}
	c.t.Logf("%s: checkpoint %d uploaded %d bytes", what, first.Id, uploaded)
	if uploaded >= visitedBytes*9/10 {
		c.t.Errorf("%s has copied the state", what)
	}
	c.round()
}

// nodesWith waits until the given number of running nodes have a metric above a value.
func (c *visited) nodesWith(want int, metric string, above float64) {
	c.t.Helper()
	c.Until(metric, func() error {
		nodes := slices.DeleteFunc(c.RunningNodes(), func(i int) bool { return c.Metrics(i)["holdfast_stateserver_"+metric] <= above })
		if len(nodes) != want {
			return fmt.Errorf("the nodes %v have more than %v, want %d nodes", nodes, above, want)
		}
		return nil
	})
}

// savepoint checks that a savepoint has all keys, and that a host which does not lead has written its part.
func (c *visited) savepoint() {
	c.t.Helper()
	subtasks, leader := c.MustDescribe(visitedJob).Subtasks, c.Leader()
	path := c.Savepoint(visitedJob, c.CheckpointDir("savepoints"))
	if counts, err := c.SnapshotCounts(0, path, "visitor", "count"); err != nil || len(counts) != visitedSplits*visitedKeys {
		c.t.Errorf("the savepoint has %d keys, %v", len(counts), err)
	}
	last := len(subtasks) - 1
	host, stayed := c.NodeIndex(subtasks[last].NodeId), c.MustDescribe(visitedJob).Subtasks[last].NodeId == subtasks[last].NodeId
	if stayed && c.Leader() == leader && (!strings.Contains(c.Log(host), path) || strings.Contains(c.Log(leader.Index), "so the leader writes it")) {
		c.t.Errorf("node %d has not written its part of %s", host, path)
	}
}

func (c *visited) tables() []string {
	paths, err := filepath.Glob(harness.LocalDir(c.CheckpointDir("jobs")) + "/*/shared/*")
	require.NoError(c.t, err)
	return paths
}

func TestLargeState_Generations(t *testing.T) {
	c := &visited{Cluster: harness.InProcess(t, harness.Options{Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.NoHardLinks = true // the nodes download, as on separate machines
	}}), t: t, rate: 700}
	c.start(false)
	c.round()
	c.nodesWith(2, "state_local_bytes", visitedBytes*9/10) // the host and the keeper
	host := c.NodeIndex(c.MustDescribe(visitedJob).Subtasks[0].NodeId)
	c.Kill(host)
	c.round()
	c.Start(host)
	c.savepoint()
	rescale := func(to uint32) {
		c.replace(fmt.Sprint("a rescale to ", to), func(ctx context.Context, jobs holdfastv1.JobServiceClient) error {
			_, err := jobs.Rescale(ctx, &holdfastv1.RescaleRequest{Job: visitedJob, Parallelism: to})
			return err
		})
	}
	rescale(3)
	c.savepoint()
	c.replace("a version that rebuilds one state", func(context.Context, holdfastv1.JobServiceClient) error {
		c.start(true)
		return nil
	})
	rescale(2)
	c.replace("a rollback", func(ctx context.Context, jobs holdfastv1.JobServiceClient) error {
		_, err := jobs.Rollback(ctx, &holdfastv1.RollbackRequest{Job: visitedJob, Generation: 1, FromTakeOver: true})
		return err
	})
	require.NoError(t, c.Cancel(visitedJob))
	c.nodesWith(0, "state_local_bytes", 0)
	c.Until("the deletion of all files", func() error {
		if left := c.tables(); len(left) > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return nil
	})
	c.VerifyReplicas()
}

// storedOnce waits until the node has all tables, and each of them is the checkpoint directory's file.
func (c *visited) storedOnce(when string) {
	c.t.Helper()
	c.Until("each table to be stored once "+when, func() error {
		inCheckpoints := map[uint64]bool{}
		var info syscall.Stat_t
		for _, path := range c.tables() {
			if syscall.Stat(path, &info) == nil {
				inCheckpoints[info.Ino] = true
			}
		}
		var shared, separate int64
		err := filepath.WalkDir(filepath.Join(c.Node(0).DataDir, "state", "_copies"), func(path string, e fs.DirEntry, err error) error {
			switch {
			case err != nil || e.IsDir() || syscall.Stat(path, &info) != nil:
			case inCheckpoints[info.Ino]:
				shared += info.Size
			default: // a table that was deleted a moment ago may still have its copy
				separate += info.Size
			}
			return err
		})
		if err == nil && (shared < visitedBytes*9/10 || separate > visitedBytes/20) {
			err = fmt.Errorf("%d bytes are shared, and %d are separate", shared, separate)
		}
		return err
	})
}

func TestLargeState_OnTheDiskOfItsCheckpoints(t *testing.T) {
	var limit atomic.Int64
	c := &visited{t: t, rate: 700, Cluster: harness.InProcess(t, harness.Options{Size: 1, Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.StateDiskBytes = limit.Load()
		cfg.NoHardLinks = false
	}})}
	c.start(false)
	c.round()
	c.storedOnce("after the first round")
	c.replace("a rescale", func(ctx context.Context, jobs holdfastv1.JobServiceClient) error {
		_, err := jobs.Rescale(ctx, &holdfastv1.RescaleRequest{Job: visitedJob, Parallelism: 2})
		return err
	})
	c.storedOnce("after a take-over")
	c.Kill(0)
	require.NoError(t, os.RemoveAll(filepath.Join(c.Node(0).DataDir, "state")))
	limit.Store(visitedBytes * 9 / 10) // links need no room
	c.Start(0)
	c.round()
	c.storedOnce("after a restart")
}

// The state does not fit on the disk, so its tables are read from the storage. Then they are damaged there.
// The first round writes slowly, because the changes of two checkpoint intervals must fit even if a busy disk delays the checkpoints.
func TestLargeState_LargerThanTheDisk(t *testing.T) {
	c := &visited{t: t, rate: 35, Cluster: harness.InProcess(t, harness.Options{Size: 1, Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.StateCacheBytes, cfg.StateDiskBytes = 16<<20, visitedBytes*9/10
		cfg.NoHardLinks = true // as with a storage on another disk
	}})}
	stop := c.start(false)
	c.round()
	c.nodesWith(1, "state_remote_bytes", 0)
	stop()
	c.rate = 160 // later rounds write only the counts
	stop = c.start(false)
	c.round()
	stop()
	for _, path := range c.tables() {
		if err := os.Truncate(path, 100); !errors.Is(err, fs.ErrNotExist) {
			require.NoError(t, err)
		}
	}
	c.start(false)
	why := c.WaitStatus(visitedJob, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED).Reason
	if why.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED || !strings.Contains(why.Message, "/shared/") {
		t.Errorf("the job is suspended with %v, want RESTORE_FAILED and the name of a file", why)
	}
}
