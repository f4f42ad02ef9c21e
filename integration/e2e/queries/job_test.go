//go:build full

package queries

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// envProgram turns the test binary into a program that counts. Its arguments are the backend and the checkpoint directory.
const envProgram = "HOLDFAST_TEST_QUERIED"

func TestMain(m *testing.M) {
	if os.Getenv(envProgram) != "" {
		log.Fatal(build(os.Args[1], os.Args[2], 150*time.Millisecond, &keeper{gate: &gate{}}).Execute(context.Background(), os.Args[1]))
	}
	os.Exit(harness.Run(m))
}

const (
	operator = "keep"
	// Record n has the key n % numKeys.
	numKeys = 20
	// largeEntries of 1,000 bytes are more than one answer holds.
	largeEntries = 2500
)

var (
	backends = map[string]holdfast.StateBackend{
		"memory": holdfast.MemoryStateBackend{}, "filesystem": holdfast.FilesystemStateBackend{}, "rocksdb": holdfast.RocksDBStateBackend{},
	}
	count = holdfast.ValueStateDescriptor[int64]{Name: "count"}
	price = holdfast.ValueStateDescriptor[int64]{Name: "price", TTL: holdfast.NewStateTTLConfig(time.Hour)}
	// widePrice is price in the second version of the job.
	widePrice = holdfast.ValueStateDescriptor[float64]{Name: "price"}
	brief     = holdfast.ValueStateDescriptor[int64]{Name: "brief", TTL: holdfast.NewStateTTLConfig(time.Millisecond)}
	note      = holdfast.ValueStateDescriptor[string]{Name: "note"}
	seen      = holdfast.ListStateDescriptor[int64]{Name: "seen"}
	items     = holdfast.MapStateDescriptor[int64, string]{Name: "items", TTL: holdfast.NewStateTTLConfig(time.Hour)}
)

func item(i int64) string { return fmt.Sprintf("%01000d", i) }

// keeper counts the records of each key. With fill, the first record of a key also writes the other states.
type keeper struct {
	fill, wide bool
	// longNote is the note of key 1. All others are empty.
	longNote string
	gate     *gate

	count, price, brief *holdfast.ValueState[int64]
	note                *holdfast.ValueState[string]
	seen                *holdfast.ListState[int64]
	items               *holdfast.MapState[int64, string]
}

func (k *keeper) Open(ctx holdfast.RuntimeContext) error {
	var errs [6]error
	k.count, errs[0] = holdfast.GetState(ctx, count)
	k.brief, errs[1] = holdfast.GetState(ctx, brief)
	k.note, errs[2] = holdfast.GetState(ctx, note)
	k.seen, errs[3] = holdfast.GetListState(ctx, seen)
	k.items, errs[4] = holdfast.GetMapState(ctx, items)
	if k.wide {
		_, errs[5] = holdfast.GetState(ctx, widePrice)
	} else {
		k.price, errs[5] = holdfast.GetState(ctx, price)
	}
	return errors.Join(errs[:]...)
}

func (k *keeper) FlatMap(key int64, _ holdfast.Collector[string]) error {
	n, err := k.count.Value()
	k.gate.records.Add(1)
	if err == nil && n == 0 && k.fill {
		err = errors.Join(k.price.Update(10*key), k.brief.Update(1), k.note.Update(k.noteOf(key)), k.seen.AddAll(key, -key), k.items.Put(key, item(key)))
		for i := int64(0); key == 0 && i < largeEntries && err == nil; i++ {
			err = k.items.Put(i, item(i))
		}
	}
	return errors.Join(err, k.count.Update(n+1))
}

func (k *keeper) noteOf(key int64) string {
	if key == 1 {
		return k.longNote
	}
	return ""
}

func build(backend, directory string, interval time.Duration, k *keeper, options ...holdfast.Option) *holdfast.StreamExecutionEnvironment {
	env := holdfast.GetExecutionEnvironment(options...)
	env.EnableCheckpointing(interval)
	env.SetCheckpointStorage(directory)
	env.SetStateBackend(backends[backend])
	env.SetParallelism(2)
	env.SetRestartStrategy(holdfast.FixedDelayRestart(1000, 50*time.Millisecond))
	keys := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{RecordsPerSecond: 400}),
		func(r holdfast.Record) (int64, error) { return r.Offset % numKeys, nil })
	holdfast.FlatMap(holdfast.KeyBy(keys, func(key int64) int64 { return key }), operator, k).Print()
	return env
}

// rig is a cluster with a client.
type rig struct {
	*harness.Cluster
	t      *testing.T
	client *holdfast.QueryClient
}

func newRig(t *testing.T, o harness.Options) rig {
	c := harness.Processes(t, o)
	for _, v := range c.ClientEnv() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	return rig{c, t, connect(t)}
}

func connect(t *testing.T, options ...holdfast.Option) *holdfast.QueryClient {
	client, err := holdfast.NewQueryClient(options...)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func (r rig) onEachBackend(f func(r rig, backend string)) {
	for backend := range backends {
		r.t.Run(backend, func(t *testing.T) { f(rig{r.For(t), t, r.client}, backend) })
	}
}

// run starts a job in this process. It takes checkpoints only on request.
func (r rig) run(job, backend string, k *keeper, options ...holdfast.Option) {
	options = append(options, holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env, ended := build(backend, r.CheckpointDir(job), 100*time.Hour, k, options...), make(chan error, 1)
	go func() { ended <- env.Execute(r.t.Context(), job) }()
	r.t.Cleanup(func() {
		if err := <-ended; r.t.Failed() {
			r.t.Logf("the program of %s ended: %v", job, err)
		}
	})
}

func (r rig) counts(job string) holdfast.StateQuery[int64, int64] {
	return holdfast.QueryValue[int64](r.client, job, operator, count)
}

func allKeys() (keys []int64) {
	for key := range int64(numKeys) {
		keys = append(keys, key)
	}
	return keys
}

func getAll[V any](t *testing.T, q holdfast.StateQuery[int64, V]) []holdfast.QueryEntry[int64, V] {
	t.Helper()
	entries, err := q.GetMany(t.Context(), allKeys()...)
	require.NoError(t, err)
	return entries
}

// gate lets a test wait for records, and stop one subtask at a checkpoint.
type gate struct {
	records atomic.Int64
	closed  atomic.Bool
	release chan error
	ctx     context.Context
}

func newGate(t *testing.T) *gate { return &gate{release: make(chan error), ctx: t.Context()} }

func (k *keeper) SnapshotState(uint64) (err error) {
	if g := k.gate; g.closed.Swap(false) {
		select {
		case err = <-g.release:
		case <-g.ctx.Done():
		}
	}
	return err
}

func (r rig) await(what string, f func() bool) {
	r.t.Helper()
	r.Until(what, func() error {
		if !f() {
			return errors.New("not yet")
		}
		return nil
	})
}

func (r rig) awaitRecords(g *gate) {
	r.t.Helper()
	before := g.records.Load()
	r.await("records", func() bool { return g.records.Load() > before+3*numKeys })
}

// checkpoint completes a checkpoint in which every key has had another record.
func (r rig) checkpoint(job string, g *gate) uint64 {
	r.t.Helper()
	r.awaitRecords(g)
	r.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	return r.WaitCheckpoint(job, r.trigger(job)-1).Id
}

func (r rig) trigger(job string) (id uint64) {
	r.t.Helper()
	r.Until("a checkpoint to begin", func() error {
		begun, err := r.Trigger(job, harness.RandomName("request"))
		id = begun.GetCheckpointId()
		return err
	})
	return id
}
