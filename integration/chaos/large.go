package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The large job has 80 to 94 MiB of state. So each of three subtasks has far more than a restore downloads before it starts, and a single
// one has a standby copy.
const (
	largeKeys    = 1500 // of each partition
	largeBallast = 16 << 10
)

// Large is a job on rocksdb beside the job of a chaos. Its restores are lazy, and it is rescaled or released again between the faults.
type Large struct {
	*Run
	random *rand.Rand
	stop   func() // ends the flow of records

	rescales, versions int
	remoteReads        float64
	readsByPid         map[int]float64
}

// StartLarge starts the job and fills its state.
func StartLarge(x *Chaos) *Large {
	x.T.Helper()
	l := &Large{Run: NewRun(x.T, x.C, x.K, x.Plan.Seed, partitions, largeKeys, x.Job.Guarantee), random: x.Plan.rand(-1)}
	l.readsByPid = map[int]float64{}
	j := &l.Job
	j.Backend, j.Directory, j.Ballast = "rocksdb", x.C.CheckpointDir(j.Name), largeBallast
	j.KeyBy, j.Parallelism, j.Slots = true, 2, 4
	j.Interval, j.Timeout = time.Second, 20*time.Second
	l.Compare = l.checkBallast
	l.release()
	l.Feed.Produce(2 * largeKeys)
	l.WaitCounted(l.Feed.Written())
	l.WaitProgress()
	l.stop = l.Feed.Flow(2, 200*time.Millisecond)
	return l
}

// checkBallast looks for the negative counts by which the job reports wrong values. It reads the live state, because a checkpoint of this
// size may be subsumed before it is read.
func (l *Large) checkBallast() {
	l.T.Helper()
	harness.Until(l.T, "the counts of the large job", func() error {
		counts, err := l.counts(0)
		for key, n := range counts {
			if n < 0 {
				return harness.Stop("the job has read a wrong ballast of the key %s", key)
			}
		}
		return err
	})
}

// Step waits for a new checkpoint, and then rescales the job or releases a version. It returns as soon as the subtasks run, so
// that the next fault may meet them while they download, and before their first checkpoint.
func (l *Large) Step() {
	l.T.Helper()
	l.WaitRunning(0)
	l.WaitProgress()
	l.countRemoteReads()
	l.slowDownloads()
	if l.rescales < 2*l.versions-1 {
		l.rescale()
	} else {
		l.release()
	}
}

// slowDownloads throttles the links between the nodes, until a fault heals them. On one machine a
// download would otherwise end before the first read.
func (l *Large) slowDownloads() {
	for a := range l.C.Size() {
		for b := range l.C.Size() {
			if a != b {
				l.C.SlowLink(a, b, 0, 8<<20)
			}
		}
	}
}

func (l *Large) rescale() {
	l.T.Helper()
	l.rescales++
	l.Job.Parallelism = other([]int{1, 2, 3}, l.Job.Parallelism, l.random)
	request := &holdfastv1.RescaleRequest{Job: l.Job.Name, Parallelism: uint32(l.Job.Parallelism)}
	harness.Until(l.T, "slots for a rescale", func() error {
		return l.C.Anywhere("an answer to Rescale", func(ctx context.Context, conn *grpc.ClientConn) error {
			_, err := holdfastv1.NewJobServiceClient(conn).Rescale(ctx, request)
			return err
		})
	})
	l.waitChanged()
}

// release replaces the processes by those of a version with a state more or less. They prefer other nodes, which lack the files.
func (l *Large) release() {
	l.T.Helper()
	l.versions++
	// The working copy is small, so that most reads reach the backend.
	l.Env = []string{"HOLDFAST_RELEASE=" + strconv.Itoa(l.versions), "HOLDFAST_STATE_WORKING_COPY_SIZE=2 mb"}
	l.Job.More = !l.Job.More
	if !l.Job.More {
		l.Env = append(l.Env, "HOLDFAST_DROP_STATES=counter/last")
	}
	old := slices.Clone(l.Operators)
	for i := range 2 {
		l.Start((l.versions + i) % l.C.Size())
	}
	l.waitChanged()
	for _, o := range old {
		l.Bury(o)
	}
}

// waitChanged waits until the newest version runs at the wanted parallelism.
func (l *Large) waitChanged() {
	l.T.Helper()
	want := fmt.Sprintf("version %d at parallelism %d", l.versions, l.Job.Parallelism)
	l.C.WaitJob(l.Job.Name, want, func(d *holdfastv1.JobDescription) error {
		if got := fmt.Sprintf("version %s at parallelism %d", d.Summary.Release, d.Spec.Operators[0].Parallelism); got != want {
			return fmt.Errorf("%s is %s, reason %v", got, d.Summary.Status, d.Reason)
		}
		return nil
	})
	l.WaitRunning(0)
	l.T.Logf("the large job runs %s, after %.0f remote reads", want, l.remoteReads)
}

// countRemoteReads adds the reads of tables that the nodes had not downloaded yet. It misses those of a node that was killed since its last call.
func (l *Large) countRemoteReads() {
	for i := range l.C.Size() {
		pid, n := l.C.Pid(i), l.C.Metrics(i)["holdfast_stateserver_state_remote_reads_total"]
		l.remoteReads, l.readsByPid[pid] = l.remoteReads+n-l.readsByPid[pid], n
	}
}

// Judge lets the job read most of its keys once more, and compares its state and output with the input.
func (l *Large) Judge() {
	l.T.Helper()
	l.stop()
	l.C.Heal()
	l.Feed.Produce(2 * largeKeys)
	l.Feed.Flush()
	_, v := l.Finish()
	l.countRemoteReads()
	l.T.Logf("the large job, after %d rescales, %d versions and %.0f remote reads: %+v", l.rescales, l.versions, l.remoteReads, v)
	if l.remoteReads == 0 && l.versions > l.C.Size() {
		l.T.Error("no restore of the large job was lazy")
	}
	if err := v.Err(l.Job.Guarantee); err != nil {
		l.T.Errorf("the large job: %v", err)
	}
}
