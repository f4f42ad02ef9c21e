package holdfast_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
)

// batchCounter is counter for whole batches.
type batchCounter struct {
	counter
	largest int
}

func (c *batchCounter) ProcessBatch(b *holdfast.KeyedBatch[string], out holdfast.Collector[string]) error {
	c.largest = max(c.largest, len(b.Values()))
	for i, key := range b.Values() {
		b.Use(i)
		if err := c.FlatMap(key, out); err != nil {
			return err
		}
	}
	return nil
}

// batchChaosJob is chaosJob with both operators on batches; the second one gets its values
// one by one.
func batchChaosJob(ctx context.Context, c *faketest.Cluster, out *syncBuffer) error {
	env := holdfast.GetExecutionEnvironment(
		holdfast.WithAddresses(c.Addresses...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env.SetWorkingCopySize(3000)
	env.EnableCheckpointing(time.Second)
	keys := holdfast.FromSource(env, "source", datagen.NewSource(chaosOptions), func(r holdfast.Record) ([]byte, error) { return r.Key, nil })
	texts := holdfast.Map(keys, "text", holdfast.MapFunc[[]byte, string](func(b []byte) (string, error) { return string(b), nil }))
	same := func(v string) string { return v }
	first := holdfast.ProcessBatch(holdfast.KeyBy(texts, same), "by-key", &batchCounter{})
	second := holdfast.ProcessBatch(holdfast.KeyBy(first, lastDigit), "by-digit", &batchCounter{})
	second.PrintTo(out)
	return env.Execute(ctx, "chaos")
}

func TestChaos_BatchFunctionsCountAsOthersDo(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			c := newChaos(t, seed, faketest.Faults{Lose: 0.01, LoseAnswer: 0.01, FenceOwn: 0.005, HoldAck: 0.4, Abort: 0.2, Reassign: 0.05})
			finishChaos(t, c, time.Minute, batchChaosJob, compare)
		})
	}
}

// A function on batches gets what was read at once, beside others, and keys of a
// co-partitioned job belong to the partition of their record.
func TestProcessBatch_TakesARunBesideOthers(t *testing.T) {
	c := calm(t, 2)
	c.CoPartitioned = true
	env, out := testEnv(c.Addresses...), &syncBuffer{}
	texts := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Splits: 2, Records: 500}),
		func(r holdfast.Record) (string, error) { return fmt.Sprint(r.Offset % 3), nil })
	keyed := holdfast.KeyByCoPartitioned(texts, func(k string) string { return k })
	seen := 0
	holdfast.ProcessBatch(keyed, "batches", holdfast.KeyedBatchFunc[string, string](
		func(b *holdfast.KeyedBatch[string], _ holdfast.Collector[string]) error {
			seen = max(seen, len(b.Values()))
			return nil
		})).PrintTo(out)
	holdfast.FlatMap(keyed, "count", &counter{}).PrintTo(out)
	counts := holdfast.ProcessBatch(keyed, "count-batches", &batchCounter{})
	holdfast.FlatMap(holdfast.KeyByCoPartitioned(counts, func(string) string { return "all" }), "behind", &counter{}).PrintTo(out)
	finish(t, env, c, out)
	if seen < 10 {
		t.Errorf("the largest batch had %d values", seen)
	}
	got := map[string]int64{}
	for k, v := range c.Final.State {
		got[k] = int64(v[0]) | int64(v[1])<<8
	}
	want := map[string]int64{"3/0/all": 500, "3/1/all": 500}
	for _, state := range []int{1, 2} {
		for split := range 2 {
			for key, n := range []int64{167, 167, 166} {
				want[fmt.Sprintf("%d/%d/%d", state, split, key)] = n
			}
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("counted %v, want %v", got, want)
	}
}

func TestProcessBatch_StateNeedsUse(t *testing.T) {
	c := calm(t, 1)
	env, out := testEnv(c.Addresses...), &syncBuffer{}
	s := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Records: 1}), func(r holdfast.Record) (string, error) { return "k", nil })
	f := &unused{}
	holdfast.ProcessBatch(holdfast.KeyBy(s, func(k string) string { return k }), "count", f).PrintTo(out)
	if got := finish(t, env, c, out); fmt.Sprint(got) != "[refused]" {
		t.Errorf("output %v", got)
	}
}

// unused reads its state without a key.
type unused struct{ counter }

func (u *unused) ProcessBatch(_ *holdfast.KeyedBatch[string], out holdfast.Collector[string]) error {
	if _, err := u.count.Value(); err != nil {
		out.Collect("refused")
	}
	return nil
}
