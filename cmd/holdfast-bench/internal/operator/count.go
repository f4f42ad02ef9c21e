package operator

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// keyBytes is how much of a value is the key of a record that is counted.
const keyBytes = 12

// counting is a turn of `holdfast bench count`: a topic is counted by key.
type counting struct {
	span span
	// peer is "job", "batches" for one whose function takes many values at a time, "simple" for the simple mode,
	// "loop" for the same on a map of Go, without a node, or "pairs" for one that emits each record with its count.
	peer                string
	parallelism         int // of pairs
	servers, topic, job string
	backend, directory  string
	interval            time.Duration // 0: no checkpoints
	workingCopy         int           // in bytes; 0: the client's default
}

// countFlags are those of -count alone.
func countFlags(set *flag.FlagSet) *counting {
	c := &counting{}
	set.StringVar(&c.peer, "count", "", "count the input by key: job, batches for a function that takes many values at a time, simple for the simple mode, pairs for one that puts each record out with its count, or loop for a map of Go without a node")
	set.IntVar(&c.parallelism, "parallelism", 1, "of -count pairs")
	set.StringVar(&c.backend, "backend", "filesystem", "of the state of -count")
	set.IntVar(&c.workingCopy, "working-copy", 0, "bytes that the client keeps of it; 0 is its default")
	set.Int64Var(&c.span.from, "warm-up", 0, "records of -count before the measured ones")
	set.DurationVar(&c.span.progress, "progress", 0, "how often -count tells how many records there were, instead of measuring; 0: never")
	set.StringVar(&c.span.cpuProfile, "cpu-profile", "", "file for a profile of the measured part")
	set.StringVar(&c.span.memoryProfile, "memory-profile", "", "file for the allocations until the end of the measured part; those until its beginning are in FILE.before")
	return c
}

// deserialize takes the key of a record, which is all that is counted of it.
func deserialize(r holdfast.Record) (string, error) {
	if len(r.Value) < keyBytes {
		return "", fmt.Errorf("a value of %d bytes has no key", len(r.Value))
	}
	return string(r.Value[:keyBytes]), nil
}

func (c *counting) source() *kafka.Source {
	return kafka.NewSource(c.topic, kafka.Properties{"bootstrap.servers": c.servers}).WithStartingOffsets(kafka.Earliest())
}

func (c *counting) run(ctx context.Context, log *slog.Logger) error {
	switch c.peer {
	case "job", "batches":
		return c.runJob(ctx, log)
	case "pairs":
		return c.runPairs(ctx, log)
	case "simple":
		return c.runSimple(ctx)
	case "minutes", "hours":
		return c.runWindows(ctx, log)
	case "loop":
		return c.runLoop(ctx, log)
	}
	return fmt.Errorf("-count is %q and must be job, batches, simple, pairs, minutes, hours or loop", c.peer)
}

// countByKey counts in one ValueState.
type countByKey struct {
	state *holdfast.ValueState[int64]
	span  *span
}

// Open implements holdfast.RichFunction.
func (c *countByKey) Open(ctx holdfast.RuntimeContext) (err error) {
	c.state, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

// FlatMap implements holdfast.FlatMapFunction.
func (c *countByKey) FlatMap(string, holdfast.Collector[string]) error {
	if err := c.count(); err != nil {
		return err
	}
	return c.span.add(1)
}

// ProcessBatch implements holdfast.KeyedBatchFunction.
func (c *countByKey) ProcessBatch(b *holdfast.KeyedBatch[[]byte], _ holdfast.Collector[string]) error {
	for i := range b.Values() {
		b.Use(i)
		if err := c.count(); err != nil {
			return err
		}
	}
	return c.span.add(int64(len(b.Values())))
}

func (c *countByKey) count() error {
	n, err := c.state.Value()
	if err != nil {
		return err
	}
	return c.state.Update(n + 1)
}

// environment has no second attempt: that would count records twice for the span.
func (c *counting) environment(log *slog.Logger) *holdfast.StreamExecutionEnvironment {
	env := holdfast.GetExecutionEnvironment(holdfast.WithLogger(log))
	env.SetRestartStrategy(holdfast.NoRestart())
	if c.interval > 0 {
		env.EnableCheckpointing(c.interval)
		env.EnableIncrementalCheckpoints(true)
	} else {
		env.DisableCheckpointing()
	}
	if c.backend == "memory" {
		env.SetStateBackend(holdfast.MemoryStateBackend{MaxSize: 1 << 30})
	} else {
		env.SetStateBackend(holdfast.NamedStateBackend{Name: c.backend})
		env.SetCheckpointStorage(c.directory)
	}
	if c.workingCopy > 0 {
		env.SetWorkingCopySize(c.workingCopy)
	}
	return env
}

// runJob goes on until it is ended, so that what it counted can be compared.
func (c *counting) runJob(ctx context.Context, log *slog.Logger) error {
	env := c.environment(log)
	if c.peer == "batches" {
		values := holdfast.FromSource(env, "input", c.source(), holdfast.SimpleBytesSchema)
		keyed := holdfast.KeyBy(values, func(v []byte) []byte { return v[:min(keyBytes, len(v))] })
		holdfast.ProcessBatch(keyed, "counter", &countByKey{span: &c.span}).Print()
		return env.Execute(ctx, c.job)
	}
	keys := holdfast.FromSource(env, "input", c.source(), deserialize)
	holdfast.FlatMap(holdfast.KeyBy(keys, func(k string) string { return k }), "counter", &countByKey{span: &c.span}).Print()
	return env.Execute(ctx, c.job)
}

// loopLine is what the loop counted.
type loopLine struct {
	Keys int `json:"keys"`
	// Squares is the sum of the squares of all counts.
	Squares int64 `json:"squares"`
}

// runLoop reads as the job does, and counts on a map.
func (c *counting) runLoop(ctx context.Context, log *slog.Logger) (err error) {
	s := c.source().WithBounded(kafka.Latest())
	splits, err := s.DiscoverSplits(ctx, source.DiscoverOptions{ResolveOffsets: true, Logger: log})
	if err != nil {
		return err
	}
	r, err := s.Open(ctx, source.OpenOptions{Splits: splits, Logger: log})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	counts := map[string]int64{}
	var b source.Batch
	for err == nil {
		b.Reset()
		err = r.Poll(ctx, &b, 1024)
		for i := range b.Len() {
			key, failed := deserialize(source.Record{Value: b.Value(i)})
			if failed != nil {
				return failed
			}
			counts[key]++
		}
		if failed := c.span.add(int64(b.Len())); failed != nil {
			return failed
		}
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	line := loopLine{Keys: len(counts)}
	for _, n := range counts {
		line.Squares += n * n
	}
	return say(line)
}

// quiet logs what needs to be known.
func quiet() *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
}
