//go:build full

package queries

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// F13: a checkpoint that only some subtasks have acknowledged is never read, neither while it is pending nor after its abort.
func TestQueries_IncompleteCheckpoint(t *testing.T) {
	newRig(t, harness.Options{}).onEachBackend(func(r rig, job string) {
		t, g := r.t, newGate(r.t)
		r.run(job, job, &keeper{gate: g})
		r.checkpoint(job, g)
		committed := getAll(t, r.counts(job))
		unchanged := func(when string) {
			if got := getAll(t, r.counts(job)); !slices.Equal(got, committed) {
				t.Fatalf("%s: got %v, want %v", when, got, committed)
			}
		}
		g.closed.Store(true)
		r.awaitRecords(g)
		id := r.trigger(job)
		r.await("all other acks", func() bool { return len(r.describeCheckpoint(job, id).GetMissing()) == 1 })
		unchanged("while the checkpoint is pending")
		if !slices.ContainsFunc(getAll(t, r.counts(job).Live()), func(e holdfast.QueryEntry[int64, int64]) bool { return e.Value > committed[e.Key].Value }) {
			t.Error("the live state is not ahead")
		}
		g.release <- errors.New("the test declines the checkpoint")
		r.await("the abort", func() bool { return r.describeCheckpoint(job, id).GetCheckpoint().GetReason() != nil })
		unchanged("after the abort")
	})
}

func (r rig) describeCheckpoint(job string, id uint64) (d *holdfastv1.DescribeCheckpointResponse) {
	require.NoError(r.t, r.Anywhere("the checkpoint", func(ctx context.Context, conn *grpc.ClientConn) (err error) {
		d, err = holdfastv1.NewJobServiceClient(conn).DescribeCheckpoint(ctx, &holdfastv1.DescribeCheckpointRequest{Job: job, CheckpointId: id})
		return err
	}))
	return d
}

// F16: a query that misses a file says so, and neither the job nor later queries suffer.
func TestQueries_MissingFiles(t *testing.T) {
	const job = "rocksdb"
	r, g := newRig(t, harness.Options{}), newGate(t)
	k := &keeper{fill: true, gate: g}
	r.run(job, job, k)
	r.WaitExported(job, r.checkpoint(job, g)-1)
	tables := r.CheckpointDir(job) + "/" + r.MustDescribe(job).Summary.JobId + "/shared"
	away := r.Move(tables, r.CheckpointDir("away"))
	for _, host := range r.hosts(job) { // it starts again without its copies
		r.Kill(host)
		require.NoError(t, os.RemoveAll(r.Node(host).DataDir+"/state"))
		r.Start(host)
	}
	r.Until("a query that names the file", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		e, err := holdfast.QueryMap[int64](r.client, job, operator, items).Entry(5).Get(ctx, 0)
		if err == nil {
			return harness.Stop("the query was answered: found %v", e.Found)
		}
		if strings.Contains(err.Error(), "cannot be read") && strings.Contains(err.Error(), "shared/") {
			return nil
		}
		return err
	})
	r.Move(away, tables)
	r.wantContent(job, k)
	r.checkpoint(job, g)
	r.wantContent(job, k)
}

// hosts returns the nodes that have the state of a job.
func (r rig) hosts(job string) (nodes []int) {
	subtasks := r.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING).Subtasks
	for _, s := range subtasks { // at parallelism 1 the operator is chained to the source
		if i := r.NodeIndex(s.NodeId); (s.OperatorUid == operator || len(subtasks) == 1) && !slices.Contains(nodes, i) {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// poller reads all counters of a job again and again, through several clients in turn.
type poller struct{ answers, sum atomic.Int64 }

func (p *poller) run(t *testing.T, job string, clients []*holdfast.QueryClient) {
	last := make([]holdfast.QueryEntry[int64, int64], numKeys)
	for tick := time.Tick(2 * time.Millisecond); ; <-tick {
		client := clients[int(p.answers.Add(1))%len(clients)]
		entries, err := holdfast.QueryValue[int64](client, job, operator, count).GetMany(t.Context(), allKeys()...)
		if t.Context().Err() != nil {
			return
		}
		var sum int64
		for key, e := range entries {
			if was := last[key]; e.Value < was.Value || e.Checkpoint < was.Checkpoint || e.Checkpoint == was.Checkpoint && e.Value != was.Value {
				err = fmt.Errorf("%+v came after %+v", e, was)
			}
			sum += e.Value
		}
		if err != nil {
			t.Errorf("%s: %v", job, err)
			return
		}
		last = entries
		p.sum.Store(sum)
	}
}

// F13, F14, F16: through kills of programs, hosts and leaders, and through rescales, every query is answered and no counter falls.
func TestQueries_CounterNeverFalls(t *testing.T) {
	kills := harness.Kills()
	r := newRig(t, harness.Options{SessionTimeout: 2 * time.Second})
	binary, err := os.Executable()
	require.NoError(t, err)
	clients := []*holdfast.QueryClient{r.client, connect(t), connect(t), connect(t)}
	pollers, programs := map[string]*poller{"rocksdb": {}, "memory": {}}, map[string]*harness.Operator{}
	start := func(job string) {
		programs[job] = harness.StartProgram(t, binary, []string{job, r.CheckpointDir(job)}, r.Addresses(), envProgram+"=1")
	}
	var polling sync.WaitGroup
	t.Cleanup(polling.Wait)
	for job, p := range pollers {
		start(job)
		r.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		polling.Go(func() { p.run(t, job, clients) })
	}
	progress := func() {
		for job, p := range pollers {
			before := p.sum.Load()
			r.await("the counters of "+job+" to rise", func() bool { return t.Failed() || p.sum.Load() > before+100 })
		}
	}
	for i := 0; i < kills && !t.Failed(); i++ {
		progress()
		for job := range pollers {
			if i%5 == 4 {
				r.CommandLine().Must("rescale", job, "-p", fmt.Sprint(1+(i/5+2)%4))
			}
			if i%3 == 0 {
				programs[job].Kill()
				start(job)
			}
		}
		if i%3 == 0 {
			continue
		}
		victim := r.Leader().Index
		if i%3 == 1 {
			victim = r.hosts("rocksdb")[0]
		}
		r.Kill(victim)
		progress()
		r.Start(victim)
		r.WaitCaughtUp(victim)
	}
	progress()
	for job, p := range pollers {
		t.Logf("%s: %d answers", job, p.answers.Load())
	}
}
