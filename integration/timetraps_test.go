//go:build full

package integration

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// What users of other systems ask about windows every week, on a cluster with a program of the Go client. Each record of the topic is a
// time; the program counts them in windows of a second, and names those that are late.

// timed is such a program with its topic.
type timed struct {
	t        *testing.T
	c        *harness.Cluster
	kafka    *kfake.Cluster
	client   *kgo.Client
	servers  string
	strategy holdfast.WatermarkStrategy[int64]
	// slow is how long the program takes for each record before it is counted.
	slow time.Duration
	// unitMs is what `deploy` multiplies the times by, unless it is 0.
	unitMs int64
	job    string
	out    *lines
}

func newTimed(t *testing.T, partitions int32, strategy holdfast.WatermarkStrategy[int64]) *timed {
	t.Helper()
	k, err := fakekafka.New(kfake.NumBrokers(2), kfake.SeedTopics(partitions, "times"))
	require.NoError(t, err)
	t.Cleanup(k.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(k.ListenAddrs()...), kgo.DefaultProduceTopic("times"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return &timed{t: t, c: harness.InProcess(t, harness.Options{Size: 1}), kafka: k, client: client, servers: k.ListenAddrs()[0], strategy: strategy, out: &lines{}}
}

// send writes times to a partition.
func (p *timed) send(partition int32, times ...int64) {
	p.t.Helper()
	for _, at := range times {
		r := &kgo.Record{Partition: partition, Value: strconv.AppendInt(nil, at, 10)}
		require.NoError(p.t, p.client.ProduceSync(p.t.Context(), r).FirstErr())
	}
}

// begin starts the program, from a savepoint if there is one.
func (p *timed) begin(savepoint string) (stop func()) {
	p.t.Helper()
	options := []holdfast.Option{holdfast.WithAddresses(p.c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(p.t.Output(), nil)))}
	if savepoint != "" {
		options = append(options, holdfast.WithRestore(holdfast.Restore{Path: savepoint}))
	}
	env := holdfast.GetExecutionEnvironment(options...)
	env.EnableCheckpointing(100 * time.Millisecond)
	source := kafka.NewSource("times", kafka.Properties{"bootstrap.servers": p.servers, "auto.offset.reset": "earliest"})
	times := holdfast.FromSource(env, "times", source, func(r holdfast.Record) (int64, error) { return strconv.ParseInt(string(r.Value), 10, 64) })
	times = holdfast.AssignTimestampsAndWatermarks(times, p.strategy.WithTimestampAssigner(func(at, _ int64) int64 { return at }))
	times = holdfast.Map(times, "slow", holdfast.MapFunc[int64, int64](func(at int64) (int64, error) {
		time.Sleep(p.slow) // user code that is busy
		return at, nil
	}))
	tooLate := holdfast.OutputTag[int64]{ID: "late"}
	seconds := holdfast.Window(holdfast.KeyBy(times, func(int64) string { return "all" }), holdfast.TumblingEventTimeWindows(time.Second)).SideOutputLateData(tooLate)
	counts := holdfast.AggregateWindow(seconds, "counts", holdfast.Count[int64]())
	holdfast.Map(counts, "lines", holdfast.MapFunc[holdfast.WindowResult[string, int64], string](func(r holdfast.WindowResult[string, int64]) (string, error) {
		return fmt.Sprintf("%d:%d", r.Window.Start, r.Value), nil
	})).PrintTo(p.out)
	holdfast.Map(holdfast.GetSideOutput(counts, tooLate), "late", holdfast.MapFunc[int64, string](func(at int64) (string, error) { return fmt.Sprintf("late:%d", at), nil })).PrintTo(p.out)
	p.job = harness.RandomName("timed")
	ctx, cancel := context.WithCancel(p.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- env.Execute(ctx, p.job) }()
	return func() { cancel(); p.t.Log("stopped:", <-ended) }
}

// expect waits for lines, and for nothing else. "!" stands for the mark of a revision.
func (p *timed) expect(want ...string) {
	p.t.Helper()
	p.c.Until(fmt.Sprintf("the lines %q", want), func() error {
		got := strings.Fields(strings.ReplaceAll(strings.Join(p.out.all(), " "), " (revision)", "!"))
		if len(got) > len(want) || !strings.HasPrefix(strings.Join(want, " "), strings.Join(got, " ")) {
			return harness.Stop("the lines are %q", got)
		}
		if len(got) < len(want) {
			return fmt.Errorf("the lines are %q", got)
		}
		return nil
	})
}

// restart stops the job with a savepoint and begins another one from there.
func (p *timed) restart() (stop func()) {
	p.t.Helper()
	path, err := p.c.TryStopWithSavepoint(p.job, p.c.CheckpointDir("savepoints"))
	require.NoError(p.t, err)
	return p.begin(path)
}

func strategy() holdfast.WatermarkStrategy[int64] {
	return holdfast.ForBoundedOutOfOrderness[int64](0).WithIdleness(200 * time.Millisecond).WithQuiet(holdfast.Never)
}

// TestTime_EmptyPartition: a partition that never had a record holds back no window.
func TestTime_EmptyPartition(t *testing.T) {
	p := newTimed(t, 3, strategy())
	defer p.begin("")()
	p.send(1, 100, 200, 1500)
	p.expect("0:2")
}

// TestTime_LastWindow: the last window closes although no record brings time forward, not before its time is over, and the records of
// yesterday stay as old as they were.
func TestTime_LastWindow(t *testing.T) {
	p := newTimed(t, 1, strategy().WithQuiet(300*time.Millisecond))
	yesterday := time.Now().Add(-24*time.Hour).Unix() * 1000
	p.send(0, yesterday+700, yesterday+900) // before the job starts, or a pause between the two could close the window
	defer p.begin("")()
	p.expect(fmt.Sprintf("%d:2", yesterday))
	p.send(0, yesterday+60_000)
	p.expect(fmt.Sprintf("%d:2", yesterday), fmt.Sprintf("%d:1", yesterday+60_000))
}

// TestTime_RecordOfTheYear2099: one record from the future does not close the windows of all others.
func TestTime_RecordOfTheYear2099(t *testing.T) {
	p := newTimed(t, 1, holdfast.ForBoundedOutOfOrderness[int64](10*time.Second).WithQuiet(holdfast.Never))
	defer p.begin("")()
	before := (time.Now().Unix() - 3600) * 1000
	p.send(0, before, time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli())
	p.send(0, before+500, before+20_000)
	p.expect(fmt.Sprintf("%d:2", before))
}

// TestTime_LateStaysLateAfterRestore: how far time has come is part of a checkpoint, so a record that was late is late for the next job, too.
func TestTime_LateStaysLateAfterRestore(t *testing.T) {
	p := newTimed(t, 2, strategy())
	p.begin("")
	p.send(0, 100, 5500)
	p.send(1, 5500)
	p.expect("0:1")
	p.c.WaitJob(p.job, "data time to pass the window", func(d *holdfastv1.JobDescription) error {
		if flow := d.Subtasks[0].Flow; flow.GetWatermarkMs() < 5000 || flow.DataTimeMs != nil {
			return fmt.Errorf("the time is %v", flow)
		}
		return nil
	})
	defer p.restart()()
	p.send(1, 200)
	p.expect("0:1", "late:200")
}

// TestTime_BackPressureIsNotIdleness: records that wait because the program is slow are not late, however long their partition has
// said nothing.
func TestTime_BackPressureIsNotIdleness(t *testing.T) {
	p := newTimed(t, 2, strategy().WithIdleness(50*time.Millisecond))
	p.slow = 100 * time.Millisecond
	p.send(0, 1100, 2100, 3100, 4100, 5100, 6100)
	p.send(1, 1200, 2200, 3200, 4200, 5200, 6200)
	defer p.begin("")()
	p.expect("1000:2", "2000:2", "3000:2", "4000:2", "5000:2")
}

// TestTime_SilentBrokerIsNotIdleness: nobody knows what is in a partition whose broker does not answer, so time waits for it.
func TestTime_SilentBrokerIsNotIdleness(t *testing.T) {
	p := newTimed(t, 2, strategy())
	for partition := range int32(2) {
		require.NoError(t, p.kafka.MoveTopicPartition("times", partition, partition))
	}
	var silent atomic.Bool
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets} {
		p.kafka.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			p.kafka.KeepControl()
			return nil, errors.New("the connection is cut"), silent.Load() && p.kafka.CurrentNode() == 1
		})
	}
	p.send(0, 100, 1500)
	p.send(1, 200, 1600)
	defer p.begin("")()
	p.expect("0:2")
	p.heldBackBy("", 1499) // both are idle
	silent.Store(true)
	p.heldBackBy("times-1", 1499)
	p.send(1, 2100)
	p.send(0, 2200, 5000)
	silent.Store(false)
	p.send(1, 5000)
	p.expect("0:2", "1000:2", "2000:2")
}

// heldBackBy waits until time has come at least so far, and waits for a split.
func (p *timed) heldBackBy(split string, from int64) {
	p.t.Helper()
	p.c.Until("time that waits for "+split, func() error {
		d, err := p.c.Describe(p.job)
		if err != nil {
			return err
		}
		if flow := d.Subtasks[0].Flow; flow.GetHeldBackBy() != split || flow.GetWatermarkMs() < from {
			return fmt.Errorf("time is at %d, held back by %q", flow.GetWatermarkMs(), flow.GetHeldBackBy())
		}
		return nil
	})
}
