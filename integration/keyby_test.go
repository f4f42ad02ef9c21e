//go:build full

package integration

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// event is what goes from the subtasks that read to those that count.
type event struct {
	Key string
	At  time.Time
}

// keyCounter counts the events of each key.
type keyCounter struct{ n *holdfast.ValueState[int64] }

func (c *keyCounter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.n, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "n"})
	return err
}

func (c *keyCounter) FlatMap(e event, out holdfast.Collector[string]) error {
	n, err := c.n.Value()
	if err != nil {
		return err
	}
	out.Collect(fmt.Sprintf("%s=%d", e.Key, n+1))
	return c.n.Update(n + 1)
}

type lines struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lines) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Fields(l.b.String())
}

// TestKeyBy_CountsAtAnyParallelism runs a program of the Go client whose records move between subtasks, and kills a node under it.
func TestKeyBy_CountsAtAnyParallelism(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	const records, keys = 2000, 7
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
	env.SetParallelism(3)
	env.EnableCheckpointing(100 * time.Millisecond)
	// Two partitions, so one of the sources is at its end at once.
	events := holdfast.FromSource(env, "events", datagen.NewSource(datagen.Options{Splits: 2, Records: records, RecordsPerSecond: 1000}), func(r holdfast.Record) (event, error) {
		return event{fmt.Sprintf("k%d", r.Offset%keys), time.UnixMilli(r.Offset).UTC()}, nil
	})
	out := &lines{}
	holdfast.FlatMap(holdfast.KeyBy(events, func(e event) string { return e.Key }), "counter", &keyCounter{}).PrintTo(out)
	done := make(chan error, 1)
	go func() { done <- env.Execute(t.Context(), harness.RandomName("keyby")) }()
	c.Until("some counts", func() error {
		if n := len(out.all()); n < records/4 {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	victim := c.Followers()[0]
	c.Kill(victim)
	c.Start(victim)
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(2 * time.Minute):
		t.Fatalf("the job did not end; %d lines", len(out.all()))
	}
	// A restart may print lines again; but each number was counted, and none beyond the records of its key.
	got := map[string]bool{}
	for _, l := range out.all() {
		got[l] = true
	}
	want := map[string]int{}
	for offset := range records {
		want[fmt.Sprintf("k%d", offset%keys)] += 2 // one in each partition
	}
	total := 0
	for key, n := range want {
		for i := 1; i <= n; i++ {
			if !got[fmt.Sprintf("%s=%d", key, i)] {
				t.Fatalf("%s has no count %d of %d", key, i, n)
			}
		}
		total += n
	}
	if len(got) != total {
		t.Fatalf("%d different counts, and there are %d records", len(got), total)
	}
}

// total adds up over all keys.
type total struct{ keyCounter }

func (c *total) FlatMap1(string, holdfast.Collector[string]) error { return nil }

// FlatMap2 counts values of the second stream only.
func (c *total) FlatMap2(e event, out holdfast.Collector[string]) error { return c.FlatMap(e, out) }

// TestGraph_CountsOverSeveralOperators has every way in which records move, at a parallelism for each operator.
func TestGraph_CountsOverSeveralOperators(t *testing.T) {
	for name, interval := range map[string]time.Duration{"checkpoints": 50 * time.Millisecond, "none": 0} {
		t.Run(name, func(t *testing.T) {
			c := harness.InProcess(t, harness.Options{})
			const records = 300
			env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
			env.SetParallelism(2)
			if interval > 0 {
				env.EnableCheckpointing(interval)
			} else {
				env.DisableCheckpointing()
			}
			events := holdfast.FromSource(env, "events", datagen.NewSource(datagen.Options{Splits: 2, Records: records}), func(r holdfast.Record) (event, error) {
				return event{fmt.Sprintf("k%d", r.Offset%5), time.UnixMilli(r.Offset).UTC()}, nil
			})
			same := holdfast.MapFunc[event, event](func(e event) (event, error) { return e, nil })
			again := holdfast.Map(holdfast.Rebalance(events), "again", same).SetParallelism(3)
			counts := holdfast.FlatMap(holdfast.KeyBy(holdfast.Union(events, again), func(e event) string { return e.Key }), "counter", &keyCounter{})
			one := func(event) int64 { return 1 }
			out := &lines{}
			all := holdfast.KeyBy(holdfast.Map(holdfast.Broadcast(again), "all", same), one)
			holdfast.CoFlatMap(holdfast.KeyBy(counts, func(string) int64 { return 1 }), all, "total", &total{}).SetParallelism(1).PrintTo(out)
			require.NoError(t, env.Execute(t.Context(), harness.RandomName("graph")))
			// Each of the two subtasks of "all" has every event of both partitions, and all of them count with one key.
			if got := out.all(); len(got) != 4*records || !strings.HasSuffix(got[len(got)-1], fmt.Sprintf("=%d", 4*records)) {
				t.Fatalf("%d counts, the last one %q", len(got), got[max(len(got)-1, 0):])
			}
		})
	}
}

// TestChaining_OneSubtaskIsManyChains has a job at parallelism 1 whose function runs beside its source.
func TestChaining_OneSubtaskIsManyChains(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	const records = 300
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
	env.EnableCheckpointing(50 * time.Millisecond)
	events := holdfast.FromSource(env, "events", datagen.NewSource(datagen.Options{Records: records}), func(r holdfast.Record) (event, error) {
		return event{"k", time.UnixMilli(r.Offset).UTC()}, nil
	})
	out := &lines{}
	counts := holdfast.FlatMap(holdfast.KeyBy(events, func(e event) string { return e.Key }), "counter", &keyCounter{}).DisableChaining()
	counts.PrintTo(out)
	name := harness.RandomName("chaining")
	require.NoError(t, env.Execute(t.Context(), name))
	if got := out.all(); len(got) < records || got[len(got)-1] != fmt.Sprintf("k=%d", records) {
		t.Fatalf("%d counts, the last one %q", len(got), got[max(len(got)-1, 0):])
	}
	if n := len(c.WaitStatus(name, holdfastv1.JobStatus_JOB_STATUS_FINISHED).Subtasks); n != 3 {
		t.Errorf("the job had %d subtasks, want one for each operator", n)
	}
}
