//go:build full

package integration

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// packedRate is the rate of each input of packedJoins, in records a second, unless the inputs are bounded.
const packedRate = 2000

type disordered struct{ Number, Key, At int64 }

// disorderedAt returns a record that is up to 900 ms out of order. Several records share a time, and half of them have the key 0.
func disorderedAt(n int64) disordered {
	return disordered{Number: n, Key: n % 2 * (n % 23), At: n/4*4 + 1000 - n*n%7*150}
}

// disorderedStream is endless and slow if records is 0. A table that is slow and bounded would make the as-of join wait for its end.
func disorderedStream(env *holdfast.StreamExecutionEnvironment, uid string, records int64) *holdfast.DataStream[disordered] {
	options := datagen.Options{Splits: 1, Records: records}
	if records == 0 {
		options.RecordsPerSecond = packedRate
	}
	source := datagen.NewSource(options)
	all := holdfast.FromSource(env, uid, source, func(r holdfast.Record) (disordered, error) { return disorderedAt(r.Offset), nil })
	return holdfast.AssignTimestampsAndWatermarks(all, holdfast.ForBoundedOutOfOrderness[disordered](time.Second).
		WithTimestampAssigner(func(v disordered, _ int64) int64 { return v.At }))
}

// occurrences appends to each line how often state has seen it. A restore repeats output, but only a duplicate gets a 2.
type occurrences struct{ seen *holdfast.ValueState[int64] }

func (o *occurrences) Open(ctx holdfast.RuntimeContext) (err error) {
	o.seen, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "seen"})
	return err
}

func (o *occurrences) FlatMap(line string, out holdfast.Collector[string]) error {
	n, err := o.seen.Value()
	if err != nil {
		return err
	}
	out.Collect(joined(line, n+1))
	return o.seen.Update(n + 1)
}

// packedJoins has both joins that pack their values. The next pair fails whenever `fails` is set.
func packedJoins(env *holdfast.StreamExecutionEnvironment, records int64, fails *atomic.Bool, out *lines) {
	pair := func(join string, l, r int64) (string, error) {
		if fails.CompareAndSwap(true, false) {
			return "", errors.New("a planned failure")
		}
		return joined(join, l, r), nil
	}
	byKey := func(v disordered) int64 { return v.Key }
	left := holdfast.KeyBy(disorderedStream(env, "left", records), byKey)
	right := holdfast.KeyBy(disorderedStream(env, "right", records), byKey)
	interval := holdfast.IntervalJoin(left, right, "interval", holdfast.Interval{Lower: 300 * time.Millisecond, Upper: 302 * time.Millisecond},
		holdfast.InnerJoin(func(l, r disordered) (string, error) { return pair("interval", l.Number, r.Number) }))
	type row = holdfast.TableRow[int64, int64]
	table := holdfast.Map(disorderedStream(env, "rows", records), "table", holdfast.MapFunc[disordered, row](func(v disordered) (row, error) {
		return row{Key: v.Key, Value: new(v.At)}, nil
	}))
	asOf := holdfast.TableJoinAsOf(left, table, "as-of", holdfast.InnerJoin(func(l disordered, at int64) (string, error) {
		return pair("as-of", l.Number, at)
	}))
	for i, results := range []*holdfast.DataStream[string]{interval, asOf} {
		holdfast.FlatMap(holdfast.KeyBy(results, func(line string) string { return line }), fmt.Sprint("once-", i), &occurrences{}).PrintTo(out)
	}
}

// packedJoined returns the distinct lines that packedJoins emits.
func packedJoined(records int64) (want []string) {
	for n := range records {
		l := disorderedAt(n)
		for m := max(n-1500, 0); m < min(n+1500, records); m++ {
			if r := disorderedAt(m); r.Key == l.Key && l.At+300 <= r.At && r.At <= l.At+302 {
				want = append(want, joined("interval", n, m, 1))
			}
		}
		want = append(want, joined("as-of", n, l.At, 1)) // the table has a row with the same key and time
	}
	slices.Sort(want)
	return want
}

// packsIn returns how many keys of a join have packs in a checkpoint, or 0 if the checkpoint is gone.
func packsIn(c *harness.Cluster, job, join string, checkpoint uint64) int {
	found, _ := c.Scan(0, harness.StateRef{Job: job, Operator: join, State: "held-values", Checkpoint: checkpoint}, 0)
	return len(found)
}

func waitForPacks(c *harness.Cluster, job string) {
	c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	checkpoint := c.Completed(job) + 2
	for range 100 {
		checkpoint = c.WaitCheckpoint(job, checkpoint).GetId()
		if packsIn(c, job, "interval", checkpoint) > 0 && packsIn(c, job, "as-of", checkpoint) > 0 {
			return
		}
	}
	c.Until("packs", func() error { return errors.New("no checkpoint has any") })
}

// The values that joins have packed survive a failure, a start from a checkpoint with more subtasks, and one in a version that holds no values.
func TestGoJoins_PackedValuesAreRestored(t *testing.T) {
	c, out := harness.InProcess(t, harness.Options{}), &lines{}
	var restore []holdfast.Option
	start := func(parallelism int, fails *atomic.Bool, records int64) (job string, ended chan error) {
		options := []holdfast.Option{holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil)))}
		env := holdfast.GetExecutionEnvironment(append(options, restore...)...)
		env.SetParallelism(parallelism)
		env.SetMaxParallelism(6)
		env.EnableCheckpointing(100 * time.Millisecond)
		env.SetCheckpointStorage(c.CheckpointDir("packs"))
		env.SetExternalizedCheckpointRetention(holdfast.RetainOnCancellation)
		env.SetNumRetainedCheckpoints(5)
		env.SetRestartStrategy(holdfast.FixedDelayRestart(10, time.Millisecond))
		if records > 0 {
			env.OnRecordError(holdfast.Skip()) // such a job holds no values
		}
		packedJoins(env, records, fails, out)
		job, ended = harness.RandomName("packs"), make(chan error, 1)
		go func() { ended <- env.Execute(t.Context(), job) }()
		return job, ended
	}
	began := time.Now()
	for _, parallelism := range []int{2, 3} {
		var fails atomic.Bool
		job, ended := start(parallelism, &fails, 0)
		waitForPacks(c, job)
		fails.Store(true)
		waitForPacks(c, job)
		require.NoError(t, c.Cancel(job))
		t.Log("the cancelled job has ended:", <-ended)
		path := ""
		for _, checkpoint := range c.Checkpoints(job).GetCheckpoints() {
			packs := 0
			if checkpoint.GetRetained() {
				_ = c.SnapshotEach(0, checkpoint.GetExternalPath(), "as-of", "held-values", func(*holdfastv1.StateEntry) error { packs++; return nil })
			}
			if packs > 0 {
				path = checkpoint.GetExternalPath()
			}
		}
		if path == "" {
			t.Fatal("no retained checkpoint has packs")
		}
		restore = []holdfast.Option{holdfast.WithRestore(holdfast.Restore{Path: path})}
	}
	records := int64(time.Since(began).Seconds()+3) * packedRate // more than the cancelled jobs can have read
	_, ended := start(1, new(atomic.Bool), records)
	require.NoError(t, <-ended)
	got, want := slices.Compact(slices.Sorted(slices.Values(out.all()))), packedJoined(records)
	for i := range max(len(got), len(want)) {
		if i >= min(len(got), len(want)) || got[i] != want[i] {
			t.Fatalf("%d lines, want %d; they differ from %q on, want %q", len(got), len(want), got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
		}
	}
}
