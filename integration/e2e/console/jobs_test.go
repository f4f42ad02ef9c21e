//go:build full

package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Texts that must stay text.
const (
	markup  = `<img src=x onerror=alert(1)>`
	quotes  = `'; drop table "jobs"; --`
	formula = `=HYPERLINK("x","y")`
	control = "bell\a\nline"
)

// longName is the longest that a job may have.
var longName = "Nightly report " + strings.Repeat("x", 113)

// rig is three nodes with consoles, an embedded Kafka, and programs that run in this process.
type rig struct {
	*harness.Cluster
	t        *testing.T
	broker   *kfake.Cluster
	brokers  kafka.Properties
	producer *kgo.Client
	// failing makes the function of the job "payments" fail once.
	failing atomic.Bool
}

func startRig(t *testing.T, o harness.Options) *rig {
	t.Helper()
	if o.Flags == nil {
		o.Flags = []string{"--console-listen", "127.0.0.1:0"}
	}
	r := startBroker(t, "payments", "balances", "words", "echoes", "other")
	r.Cluster = harness.Processes(t, o)
	return r
}

// startBroker returns a rig that has no nodes yet.
func startBroker(t *testing.T, topics ...string) *rig {
	t.Helper()
	broker, err := fakekafka.New(kfake.NumBrokers(1), kfake.SeedTopics(2, topics...))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	producer, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...))
	require.NoError(t, err)
	t.Cleanup(producer.Close)
	return &rig{t: t, broker: broker, producer: producer, brokers: kafka.Properties{"bootstrap.servers": broker.ListenAddrs()[0]}}
}

// console returns the address of a node's.
func (r *rig) console(node int) string { return r.address(node, "console_address") }

// address returns the URL of a port of a node, by its name in daemon.json.
func (r *rig) address(node int, name string) string {
	r.t.Helper()
	var f map[string]any
	raw, err := os.ReadFile(filepath.Join(r.Node(node).DataDir, "daemon.json"))
	require.NoError(r.t, errors.Join(err, json.Unmarshal(raw, &f)))
	if r.Security() != nil {
		return fmt.Sprint("https://", f[name])
	}
	return fmt.Sprint("http://", f[name])
}

func (r *rig) produce(topic string, values ...string) {
	r.t.Helper()
	for _, value := range values {
		require.NoError(r.t, r.producer.ProduceSync(r.t.Context(), &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)}).FirstErr())
	}
}

// run runs a program until the test ends, and waits for the first checkpoint of its job.
func (r *rig) run(name string, build func(*holdfast.StreamExecutionEnvironment)) {
	r.t.Helper()
	options := []holdfast.Option{holdfast.WithAddresses(r.Addresses()...), holdfast.WithTaskSlots(16), holdfast.WithLogger(slog.New(slog.DiscardHandler))}
	if r.Security() != nil {
		client, err := r.Security().Settings().Open()
		require.NoError(r.t, err)
		options = append(options, holdfast.WithTransportCredentials(client.Credentials()))
	}
	env := holdfast.GetExecutionEnvironment(options...)
	env.EnableCheckpointing(time.Second)
	env.SetDefaultSavepointDirectory(r.CheckpointDir("savepoints"))
	build(env)
	var wg sync.WaitGroup
	r.t.Cleanup(wg.Wait)
	wg.Go(func() {
		if err := env.Execute(r.t.Context(), name); err != nil && !errors.Is(err, context.Canceled) {
			r.t.Logf("the program of %s: %v", name, err)
		}
	})
	r.WaitStatus(name, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	r.WaitCheckpoint(name, 0)
}

// runPython runs a program of testdata until the test ends, and waits until its job runs.
func (r *rig) runPython(job, file string) *harness.Operator {
	root := harness.ModuleRoot(r.t)
	args := []string{filepath.Join(root, "integration/e2e/console/testdata", file), r.brokers["bootstrap.servers"]}
	program := harness.StartProgram(r.t, filepath.Join(root, "build/venv-python/bin/python"), args, r.Addresses(), "PYTHONPATH="+filepath.Join(root, "clients/python"),
		"HOLDFAST_PIPELINE_FORWARD_PROGRAM_LOGS=true")
	r.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	return program
}

func (r *rig) source(topic string) *kafka.Source {
	return kafka.NewSource(topic, kafka.Properties{"bootstrap.servers": r.brokers["bootstrap.servers"], "auto.offset.reset": "earliest"})
}

func (r *rig) read(env *holdfast.StreamExecutionEnvironment, topic string) *holdfast.DataStream[string] {
	return holdfast.FromSource(env, topic, r.source(topic), holdfast.SimpleStringSchema)
}

func (r *rig) write(s *holdfast.DataStream[string], topic string) {
	holdfast.SinkTo(s, topic, kafka.NewSink(topic, r.brokers).WithDeliveryGuarantee(sink.ExactlyOnce), holdfast.SimpleStringSerializer)
}

// oddSource has topics that Kafka would not allow.
type oddSource struct{ *datagen.Source }

func (s oddSource) Spec() (source.Spec, error) {
	spec, err := s.Source.Spec()
	spec.Topics = append(spec.Topics, markup, quotes)
	return spec, err
}

// payments has all that a graph can show: two sources, a slow operator that one of them waits for, state, windows and a sink.
func (r *rig) payments(env *holdfast.StreamExecutionEnvironment) {
	env.SetParallelism(2)
	env.SetNumRetainedCheckpoints(10)
	same := func(s string) string { return s }
	arrival := holdfast.ForBoundedOutOfOrderness[string](time.Second).WithTimestampAssigner(func(string, int64) int64 { return time.Now().UnixMilli() })
	clicks := holdfast.FromSource(env, "clicks", oddSource{datagen.NewSource(datagen.Options{Splits: 2, Keys: 60})}, func(r holdfast.Record) (string, error) { return string(r.Key), nil })
	enriched := holdfast.Map(holdfast.Rebalance(holdfast.AssignTimestampsAndWatermarks(clicks, arrival)), "enrich", holdfast.MapFunc[string, string](func(s string) (string, error) {
		if r.failing.CompareAndSwap(true, false) {
			return "", errors.New("no customer " + markup)
		}
		time.Sleep(2 * time.Millisecond) // a service that is slow
		return s, nil
	}))
	all := holdfast.Union(enriched, holdfast.AssignTimestampsAndWatermarks(r.read(env, "payments"), arrival))
	counted := holdfast.FlatMap(holdfast.KeyBy(all, same), "balance", &counter{})
	windows := holdfast.AggregateWindow(holdfast.Window(holdfast.KeyBy(counted, same), holdfast.TumblingEventTimeWindows(5*time.Second)), "totals", holdfast.Count[string]())
	r.write(holdfast.Map(windows, "format", holdfast.MapFunc[holdfast.WindowResult[string, int64], string](func(w holdfast.WindowResult[string, int64]) (string, error) {
		return fmt.Sprint(w), nil
	})), "balances")
}

// words counts the topic of that name, and writes it to the topic echoes.
func (r *rig) words(env *holdfast.StreamExecutionEnvironment) {
	env.SetNumRetainedCheckpoints(10)
	r.write(holdfast.FlatMap(holdfast.KeyBy(r.read(env, "words"), func(s string) string { return s }), "counter", &counter{}), "echoes")
}

// counter counts each key, and has the count in words in a map. Each subtask has a list of its own besides.
type counter struct {
	count *holdfast.ValueState[int64]
	notes *holdfast.MapState[string, string]
}

func (c *counter) Open(ctx holdfast.RuntimeContext) (err error) {
	if c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"}); err != nil {
		return err
	}
	if c.notes, err = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[string, string]{Name: "notes"}); err != nil {
		return err
	}
	own, err := holdfast.GetOperatorListState(ctx, holdfast.OperatorListStateDescriptor[string]{Name: "own"})
	if err != nil {
		return err
	}
	return own.Update([]string{"first", "second"})
}

func (c *counter) FlatMap(key string, out holdfast.Collector[string]) error {
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	out.Collect(key)
	return errors.Join(c.count.Update(n+1), c.notes.Put(key, "seen "+strconv.FormatInt(n+1, 10)))
}

// counted waits for a checkpoint of the job "words" that has so many records.
func (r *rig) counted(records int64) {
	r.t.Helper()
	r.Until(fmt.Sprintf("a checkpoint with %d words", records), func() error {
		counts, err := r.ReadCounts(harness.StateRef{Job: "words", Operator: "counter", State: "count", Checkpoint: r.Completed("words")})
		if err == nil && harness.Sum(counts) != records {
			err = fmt.Errorf("it has %d", harness.Sum(counts))
		}
		return err
	})
}
