//go:build full

package integration

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var everyBackend = map[string]holdfast.StateBackend{
	"memory": holdfast.MemoryStateBackend{}, "filesystem": holdfast.NamedStateBackend{Name: "filesystem"}, "rocksdb": holdfast.RocksDBStateBackend{},
}

// wordcount is a program as people write it, and what its releases change.
type wordcount struct {
	topics      []string
	source      kafka.Properties
	starting    *kafka.OffsetsInitializer
	interval    time.Duration
	restart     holdfast.RestartStrategy
	backend     holdfast.StateBackend
	parallelism int
	trims       bool
	last, ttl   bool
	skips       bool
	output      string
}

// counter counts words, and may keep more than that.
type wordCounter struct {
	release wordcount
	count   *holdfast.ValueState[int64]
	last    *holdfast.ValueState[string]
}

func (f *wordCounter) Open(ctx holdfast.RuntimeContext) (err error) {
	d := holdfast.ValueStateDescriptor[int64]{Name: "count"}
	if f.release.ttl {
		d.TTL = holdfast.NewStateTTLConfig(time.Hour)
	}
	if f.count, err = holdfast.GetState(ctx, d); err == nil && f.release.last {
		f.last, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[string]{Name: "last"})
	}
	return err
}

func (f *wordCounter) Map(word string) (string, error) {
	n, err := f.count.Value()
	if err == nil && f.last != nil {
		err = f.last.Update(word)
	}
	return fmt.Sprint(word, " ", n+1), errors.Join(err, f.count.Update(n+1))
}

// trimmed is a function without state.
type trimmed struct{}

func (trimmed) Map(word string) (string, error) { return strings.TrimSpace(word), nil }

// start executes a release until it is told to stop, as a process of its own would.
func (r wordcount) start(t *testing.T, c *harness.Cluster, job string, log *slog.Logger) (stop func()) {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()[0]), holdfast.WithLogger(log))
	env.EnableCheckpointing(r.interval)
	env.SetStateBackend(r.backend)
	env.SetRestartStrategy(r.restart)
	env.SetParallelism(r.parallelism)
	if r.skips {
		env.OnRecordError(holdfast.Skip())
	}
	source := kafka.NewSource(r.topics[0], r.source)
	if len(r.topics) > 1 {
		source = kafka.NewTopicsSource(r.topics, r.source)
	}
	if r.starting != nil {
		source = source.WithStartingOffsets(*r.starting)
	}
	words := holdfast.FromSource(env, "source", source, holdfast.SimpleStringSchema)
	if r.trims {
		words = holdfast.Map(words, "trim", trimmed{})
	}
	counts := holdfast.Map(holdfast.KeyBy(words, func(word string) string { return word }), "counter", &wordCounter{release: r})
	if r.output != "" {
		holdfast.SinkTo(counts, "sink", kafka.NewSink(r.output, kafka.Properties{"bootstrap.servers": r.source["bootstrap.servers"]}), holdfast.SimpleStringSerializer)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- env.Execute(ctx, job) }()
	return func() {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the program ended with %v", err)
		}
	}
}

// everydayChanges returns what people change from one release to the next, one thing at a time.
func everydayChanges(brokers []string) []struct {
	name string
	do   func(r *wordcount)
	told string // by the log
} {
	earliest := kafka.Earliest()
	property := func(name, value string) func(*wordcount) {
		return func(r *wordcount) {
			r.source = maps.Clone(r.source)
			r.source[name] = value
		}
	}
	return []struct {
		name string
		do   func(r *wordcount)
		told string
	}{
		{"the interval of checkpoints", func(r *wordcount) { r.interval = 150 * time.Millisecond }, ""},
		{"a broker more", property("bootstrap.servers", strings.Join(brokers, ",")), ""},
		{"the restart strategy", func(r *wordcount) { r.restart = holdfast.FixedDelayRestart(5, time.Second) }, ""},
		{"a function more", func(r *wordcount) { r.trims = true }, ""},
		{"a state more", func(r *wordcount) { r.last = true }, ""},
		{"a TTL", func(r *wordcount) { r.ttl = true }, ""},
		{"the consumer group", property("group.id", "another"), ""},
		{"where a new source begins", func(r *wordcount) { r.starting = &earliest }, "the starting offsets of the source source are not used"},
		{"a topic more", func(r *wordcount) { r.topics = []string{"words", "more"} }, ""},
		{"what becomes of bad records", func(r *wordcount) { r.skips = true }, ""},
		{"a sink more", func(r *wordcount) { r.output = "counts" }, ""},
		{"the sink's topic", func(r *wordcount) { r.output = "counts-2" }, ""},
		{"the parallelism", func(r *wordcount) { r.parallelism = 2 }, ""},
		{"the state backend", func(r *wordcount) {
			r.backend = (holdfast.RocksDBStateBackend{})
			if r.ttl {
				r.backend = holdfast.MemoryStateBackend{MaxSize: 8 << 20}
			}
		}, ""},
	}
}

// logText is what a program has logged.
type logText struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements io.Writer.
func (l *logText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logText) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

// fakeKafka has some topics, and produces to the first partition.
func fakeKafka(t *testing.T, topics ...string) (brokers []string, put func(topic string, values ...string)) {
	t.Helper()
	k, err := fakekafka.New(kfake.NumBrokers(2), kfake.SeedTopics(2, topics...))
	require.NoError(t, err)
	t.Cleanup(k.Close)
	producer, err := kgo.NewClient(kgo.SeedBrokers(k.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	t.Cleanup(producer.Close)
	return k.ListenAddrs(), func(topic string, values ...string) {
		t.Helper()
		for _, v := range values {
			require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(v)}).FirstErr())
		}
	}
}

// TestEveryday_OneChange starts a program again and again, each time with one thing changed: every second time after the process
// before has ended, else beside it. The counts go on, whatever has their state.
func TestEveryday_OneChange(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	for name, backend := range everyBackend {
		t.Run(name, func(t *testing.T) {
			c, job := c.For(t), "everyday-"+name
			brokers, put := fakeKafka(t, "words", "more", "counts", "counts-2")
			want := map[string]int64{"a": 2, "b": 1}
			put("words", "a", "b", "a")
			counted := func(what string) {
				t.Helper()
				c.Until(what+": the counts", func() error {
					stored, err := c.Scan(0, harness.StateRef{Job: job, Operator: "counter", State: "count"}, 0)
					got := map[string]int64{}
					for word, v := range stored { // after the time that a TTL gives it
						got[word] = int64(binary.LittleEndian.Uint64(v[len(v)-8:]))
					}
					if err != nil || !maps.Equal(got, want) {
						return fmt.Errorf("they are %v, %w; want %v", got, err, want)
					}
					return nil
				})
			}
			release := wordcount{
				topics: []string{"words"}, source: kafka.Properties{"bootstrap.servers": brokers[0], "group.id": "g", "auto.offset.reset": "earliest"},
				interval: 100 * time.Millisecond, restart: holdfast.FixedDelayRestart(3, 100*time.Millisecond), backend: backend, parallelism: 1,
			}
			stop := release.start(t, c, job, slog.New(slog.DiscardHandler))
			counted("the first release")
			generation := 1
			for i, change := range everydayChanges(brokers) {
				log := &logText{}
				subtasks := release.parallelism
				change.do(&release)
				if subtasks == release.parallelism { // else it is the same version, rescaled
					generation++
				}
				if i%2 == 0 {
					stop()
				}
				next := release.start(t, c, job, slog.New(slog.NewTextHandler(log, nil)))
				c.WaitJob(job, "the release with "+change.name, func(d *holdfastv1.JobDescription) error {
					if int(d.Summary.Generation) != generation || len(d.Subtasks) < release.parallelism || d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
						return fmt.Errorf("generation %d with %d subtasks is %s", d.Summary.Generation, len(d.Subtasks), d.Summary.Status)
					}
					return nil
				})
				put("words", "a")
				want["a"]++
				counted(change.name)
				if change.told != "" && !log.has(change.told) {
					t.Errorf("%s: the log does not say that %s:\n%s", change.name, change.told, log.text.String())
				}
				if i%2 != 0 {
					stop()
				}
				stop = next
			}
			stop()
		})
	}
}

// history keeps what came for each user, the newest alone if there is a bound, and tells how much that is when it is asked.
type history struct {
	newest int
	events *holdfast.ListState[string]
}

func (f *history) Open(ctx holdfast.RuntimeContext) (err error) {
	f.events, err = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[string]{Name: "events"})
	return err
}

func (f *history) FlatMap(event string, out holdfast.Collector[string]) error {
	user, asked := strings.CutSuffix(event, " ?")
	if !asked && f.newest == 0 {
		return f.events.Add(event)
	}
	all, err := f.events.Get()
	if asked {
		out.Collect(fmt.Sprint(user, " has ", len(all), ", the last one is ", all[len(all)-1][:9]))
		return err
	}
	all = append(all, event)
	return errors.Join(err, f.events.Update(all[max(0, len(all)-f.newest):]))
}

// startHistory executes a version of a program that keeps the history of each user.
func startHistory(t *testing.T, c *harness.Cluster, job, broker string, backend holdfast.StateBackend, newest int, out, log io.Writer) (stop func()) {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()[0]), holdfast.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	env.EnableCheckpointing(time.Duration(100+newest) * time.Millisecond) // another specification is another version
	env.SetStateBackend(backend)
	source := kafka.NewSource("events", kafka.Properties{"bootstrap.servers": broker, "auto.offset.reset": "earliest"})
	events := holdfast.FromSource(env, "source", source, holdfast.SimpleStringSchema)
	user := func(event string) string { name, _, _ := strings.Cut(event, " "); return name }
	holdfast.FlatMap(holdfast.KeyBy(events, user), "history", &history{newest: newest}).PrintTo(out)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- env.Execute(ctx, job) }()
	return func() {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the program ended with %v", err)
		}
	}
}

// TestEveryday_AListThatGrows: one user's list becomes larger than a value, and on memory larger than the state may be. There the
// job stands still once; the version that keeps less continues with everybody's list as it was.
func TestEveryday_AListThatGrows(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	for name, backend := range everyBackend {
		t.Run(name, func(t *testing.T) {
			c, job := c.For(t), "grows-"+name
			if name == "memory" {
				backend = holdfast.MemoryStateBackend{MaxSize: 400 << 10}
			}
			brokers, put := fakeKafka(t, "events")
			busy := 0
			grow := func(by int) {
				t.Helper()
				for range by {
					put("events", fmt.Sprintf("busy %04d%s", busy, strings.Repeat("x", 1000)))
					busy++
				}
			}
			out, log := &logText{}, &logText{}
			t.Cleanup(func() {
				if t.Failed() {
					t.Log(log.text.String())
				}
			})
			told := func(line string) {
				t.Helper()
				c.Until("the line "+line, func() error {
					if !out.has(line) {
						return errors.New("it is not there")
					}
					return nil
				})
			}
			stop := startHistory(t, c, job, brokers[0], backend, 0, out, log)
			put("events", "calm 0001", "calm 0002", "calm ?")
			told("calm has 2, the last one is calm 0002")
			for busy < 350 {
				grow(50)
				put("events", "busy ?")
				told(fmt.Sprintf("busy has %d, the last one is busy %04d", busy, busy-1))
				c.WaitCheckpoint(job, c.Completed(job)+1) // one that began after that: nodes have it all
			}
			grow(100)
			if name == "memory" {
				d := c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
				if d.Reason.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE {
					t.Errorf("the job is suspended: %v", d.Reason)
				}
			}
			stop()
			stop = startHistory(t, c, job, brokers[0], backend, 50, out, log)
			grow(1)
			put("events", "busy ?", "calm 0003", "calm ?")
			told("busy has 50, the last one is busy 0450")
			told("calm has 3, the last one is calm 0003")
			stop()
		})
	}
}
