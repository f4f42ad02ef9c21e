package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// number is one generated record. A key occurs in one split only.
type number struct {
	Key   string
	Split int64
	N     int64
	// Kept is how many elements the keeper has.
	Kept int
}

func parseNumber(r holdfast.Record) (number, error) {
	split, n, _ := strings.Cut(string(r.Value), ":")
	s, err := strconv.ParseInt(split, 10, 64)
	if err != nil {
		return number{}, err
	}
	o, err := strconv.ParseInt(n, 10, 64)
	return number{Key: string(r.Key), Split: s, N: o}, err
}

// runKinds prints, for each number, what all states of its key have: the last line of a key is the same however
// often the job was stopped, upgraded and restored on the way.
func runKinds(ctx context.Context, args []string) error {
	set := flag.NewFlagSet("kinds", flag.ContinueOnError)
	records := set.Int64("records", 300, "numbers of each of two splits")
	rate := set.Float64("rate", 0, "numbers a second of each split; 0: as fast as can be")
	backend := set.String("backend", "memory", "memory, filesystem or rocksdb")
	interval := set.Duration("interval", 200*time.Millisecond, "time between checkpoints; 0: none")
	storage := set.String("storage", holdfast.JobManagerCheckpointStorage, "directory of the checkpoints")
	inline := set.Int("inline", 1, "bytes of state that need no file")
	output := set.String("output", "", "Kafka brokers to write to, exactly once")
	parallelism := set.Int("parallelism", 2, "number of subtasks")
	name := set.String("name", "kinds", "name of the job")
	if err := set.Parse(args); err != nil {
		return err
	}
	env := holdfast.GetExecutionEnvironment()
	env.SetParallelism(*parallelism)
	env.SetStateBackend(map[string]holdfast.StateBackend{
		"memory": holdfast.MemoryStateBackend{}, "filesystem": holdfast.FilesystemStateBackend{}, "rocksdb": holdfast.RocksDBStateBackend{},
	}[*backend])
	if *interval > 0 {
		env.EnableCheckpointing(*interval, holdfast.ExactlyOnce)
		env.SetCheckpointStorage(*storage)
		if *storage != holdfast.JobManagerCheckpointStorage {
			env.SetExternalizedCheckpointRetention(holdfast.RetainOnCancellation)
			env.SetDataInlineThreshold(*inline)
		}
	}
	source := datagen.NewSource(datagen.Options{Splits: 2, Records: *records, RecordsPerSecond: *rate, Keys: 3, Seed: 7})
	numbers := holdfast.FromSource(env, "numbers", source, parseNumber)
	if *interval > 0 { // operator state needs checkpoints
		numbers = holdfast.Map(numbers, "keeper", &keeper{})
	}
	keyed := holdfast.KeyByCoPartitioned(numbers, func(n number) string { return n.Key })
	lines := holdfast.FlatMap(keyed, "kinds", &kinds{})
	lines.Print()
	if *output != "" {
		results := kafka.NewSink("results", kafka.Properties{"bootstrap.servers": *output}).WithDeliveryGuarantee(sink.ExactlyOnce)
		holdfast.SinkTo(lines, "results", results, holdfast.SimpleStringSerializer)
	}
	return env.Execute(ctx, *name)
}

// keeper has operator state of each kind.
type keeper struct {
	kept      *holdfast.OperatorListState[string]
	processed *holdfast.OperatorListState[string]
	rules     *holdfast.BroadcastState[string, int64]
	counts    map[int64]int64
}

func (k *keeper) Open(ctx holdfast.RuntimeContext) (err error) {
	if k.kept, err = holdfast.GetOperatorListState(ctx, holdfast.OperatorListStateDescriptor[string]{Name: "kept"}); err != nil {
		return err
	}
	if k.processed, err = holdfast.GetUnionListState(ctx, holdfast.OperatorListStateDescriptor[string]{Name: "processed"}); err != nil {
		return err
	}
	if k.rules, err = holdfast.GetBroadcastState(ctx, holdfast.BroadcastStateDescriptor[string, int64]{Name: "rules"}); err != nil {
		return err
	}
	counts, err := k.processed.Get()
	k.counts = map[int64]int64{}
	for _, count := range counts {
		split, n, _ := strings.Cut(count, ":")
		s, _ := strconv.ParseInt(split, 10, 64)
		processed, _ := strconv.ParseInt(n, 10, 64)
		k.counts[s] = max(k.counts[s], processed) // each subtask has older counts of the others' splits, too
	}
	return err
}

func (k *keeper) Map(n number) (number, error) {
	k.counts[n.Split]++
	if k.counts[n.Split] != n.N+1 {
		return n, fmt.Errorf("split %d: %d numbers were processed, and the next one is %d", n.Split, k.counts[n.Split]-1, n.N)
	}
	if n.N%50 == 0 {
		if err := k.kept.Add(fmt.Sprintf("%d@%d", n.Split, n.N)); err != nil {
			return n, err
		}
	}
	if n.N == 0 {
		if err := k.rules.PutAll(maps.All(map[string]int64{"one": 1, "two": 2})); err != nil {
			return n, err
		}
	}
	all, err := k.kept.Get()
	for _, element := range all {
		if strings.HasPrefix(element, fmt.Sprintf("%d@", n.Split)) {
			n.Kept++
		}
	}
	return n, err
}

func (k *keeper) SnapshotState(uint64) error {
	var own []string
	for split, count := range k.counts {
		own = append(own, fmt.Sprintf("%d:%d", split, count))
	}
	slices.Sort(own)
	return k.processed.Update(own)
}

// newest is kept as JSON.
type newest struct {
	Number int64    `json:"number"`
	Words  []string `json:"words"`
}

const century = 100 * 365 * 24 * time.Hour

// kinds has keyed state of each kind, with and without a TTL.
type kinds struct {
	count    *holdfast.ValueState[int64]
	newest   *holdfast.ValueState[newest]
	brief    *holdfast.ValueState[string]
	offsets  *holdfast.ListState[int64]
	recent   *holdfast.ListState[string]
	seen     *holdfast.MapState[int64, int64]
	thirds   *holdfast.MapState[string, float64]
	sum      *holdfast.ReducingState[int64]
	largest  *holdfast.ReducingState[int64]
	longest  *holdfast.ReducingState[string]
	mean     *holdfast.AggregatingState[int64, holdfast.Mean, float64]
	distinct *holdfast.AggregatingState[int64, []int64, int64]
}

func (k *kinds) Open(ctx holdfast.RuntimeContext) error {
	long := holdfast.NewStateTTLConfig(century)
	read := long.SetUpdateType(holdfast.OnReadAndWrite).SetStateVisibility(holdfast.ReturnExpiredIfNotCleanedUp)
	longer := holdfast.ReduceFunc[string](func(a, b string) (string, error) {
		if len(b) > len(a) {
			return b, nil
		}
		return a, nil
	})
	errs := make([]error, 12)
	k.count, errs[0] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count", Default: 0})
	k.newest, errs[1] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[newest]{Name: "newest", TTL: long, TypeVersion: 3})
	k.brief, errs[2] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[string]{Name: "brief", Default: "none", TTL: holdfast.NewStateTTLConfig(time.Second)})
	k.offsets, errs[3] = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[int64]{Name: "offsets"})
	k.recent, errs[4] = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[string]{Name: "recent", TTL: long})
	k.seen, errs[5] = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[int64, int64]{Name: "seen"})
	k.thirds, errs[6] = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[string, float64]{Name: "thirds", TTL: read})
	k.sum, errs[7] = holdfast.GetReducingState(ctx, holdfast.ReducingStateDescriptor[int64]{Name: "sum", Reduce: holdfast.Sum[int64]()})
	k.largest, errs[8] = holdfast.GetReducingState(ctx, holdfast.ReducingStateDescriptor[int64]{Name: "largest", Reduce: holdfast.Max[int64](), TTL: long})
	k.longest, errs[9] = holdfast.GetReducingState(ctx, holdfast.ReducingStateDescriptor[string]{Name: "longest", Reduce: longer})
	k.mean, errs[10] = holdfast.GetAggregatingState(ctx, holdfast.AggregatingStateDescriptor[int64, holdfast.Mean, float64]{Name: "mean", Aggregate: holdfast.Average[int64](), TTL: long})
	k.distinct, errs[11] = holdfast.GetAggregatingState(ctx, holdfast.AggregatingStateDescriptor[int64, []int64, int64]{Name: "distinct", Aggregate: distinct{}})
	ctx.Logger().Info("open", "job", ctx.JobName(), "operator", ctx.OperatorUID(), "attempt", ctx.Attempt(),
		"subtask", ctx.SubtaskIndex(), "of", ctx.Parallelism())
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// distinct counts the different last digits.
type distinct struct{}

func (distinct) CreateAccumulator() []int64     { return nil }
func (distinct) GetResult(digits []int64) int64 { return int64(len(digits)) }
func (d distinct) Merge(a, b []int64) []int64 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
func (d distinct) Add(n int64, a []int64) []int64 { return d.Merge(a, []int64{n % 10}) }

func (k *kinds) FlatMap(n number, out holdfast.Collector[string]) error {
	if err := k.write(n); err != nil {
		return err
	}
	content, err := k.read()
	if err != nil {
		return err
	}
	line, err := json.Marshal(content)
	out.Collect(fmt.Sprintf("%s %d %d %s", n.Key, n.N, n.Kept, line))
	return err
}

// write changes every state by one number.
func (k *kinds) write(n number) error {
	count, err := k.count.Value()
	if err != nil {
		return err
	}
	word := strings.Repeat("x", int(n.N%17))
	writes := []func() error{
		func() error { return k.count.Update(count + 1) },
		func() error { return k.newest.Update(newest{Number: n.N, Words: []string{word, n.Key}}) },
		func() error { return k.offsets.Add(n.N) },
		func() error { return k.recent.AddAll(word, n.Key) },
		func() error { return k.seen.Put(n.N%4, n.N) },
		func() error { return k.sum.Add(n.N) },
		func() error { return k.largest.Add(n.N % 50) },
		func() error { return k.longest.Add(word) },
		func() error { return k.mean.Add(n.N) },
		func() error { return k.distinct.Add(n.N) },
	}
	if n.N < 10 {
		writes = append(writes, func() error { return k.brief.Update("there") })
	}
	if count%16 == 15 {
		writes = append(writes, k.offsets.Clear, k.recent.Clear, func() error { return k.seen.Remove(1) })
	}
	for _, write := range writes {
		if err := write(); err != nil {
			return err
		}
	}
	third := strconv.FormatInt(n.N%3, 10)
	value, _, err := k.thirds.Get(third)
	if err != nil {
		return err
	}
	return k.thirds.Put(third, value+0.5)
}

// read has the content of every state, by its name.
func (k *kinds) read() (map[string]any, error) {
	content := map[string]any{}
	var failed error
	put := func(name string, value any, err error) {
		content[name] = value
		if err != nil && failed == nil {
			failed = fmt.Errorf("%s: %w", name, err)
		}
	}
	count, err := k.count.Value()
	put("count", count, err)
	last, err := k.newest.Value()
	put("newest", last, err)
	brief, err := k.brief.Value()
	put("brief", brief, err)
	offsets, err := k.offsets.Get()
	put("offsets", offsets, err)
	recent, err := k.recent.Get()
	put("recent", recent, err)
	seen, err := k.seen.Entries()
	put("seen", maps.Collect(seen), err)
	thirds, err := k.thirds.Entries()
	put("thirds", maps.Collect(thirds), err)
	sum, _, err := k.sum.Get()
	put("sum", sum, err)
	largest, _, err := k.largest.Get()
	put("largest", largest, err)
	longest, _, err := k.longest.Get()
	put("longest", longest, err)
	mean, _, err := k.mean.Get()
	put("mean", mean, err)
	digits, _, err := k.distinct.Get()
	put("distinct", digits, err)
	return content, failed
}
