package sql

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/integration/nexmark/generator"
	"github.com/holdfast-io/holdfast/internal/require"
)

const (
	lapEvents = 1_000_000
	// Flink reaches its steady rate in the second lap.
	warmLaps, timedLaps = 3, 3

	eventColumns = "kind int, auction bigint, person bigint, price bigint, channel varchar, url varchar, extra varchar"
)

// A race is a query over auction events. The column `total` of its result adds up to twice the prices of all bids.
type race struct {
	name, query string
	keyed       bool
}

// BenchmarkBesideFlink appends auction events to each system's topic by turns, and waits until its committed output is right.
func BenchmarkBesideFlink(b *testing.B) {
	harness.RequireEnv(b, "FLINK_LIB")
	for _, query := range []race{
		{"projection", "SELECT auction, person, 2 * price FROM events WHERE kind = 2", false},
		{"grouping", "SELECT auction, count(*), sum(2 * price) FROM events WHERE kind = 2 GROUP BY auction", true},
	} {
		b.Run(query.name, query.run)
	}
}

func (q race) run(b *testing.B) {
	k := kafka.Own(b, 1, 1024)
	holdfast, flink := newLane(b, k), newLane(b, k)
	holdfast.startHoldfast(q)
	flink.startFlink(q)
	next, stop := iter.Pull2(generator.Events(generator.Options{Events: (warmLaps + timedLaps) * lapEvents}))
	defer stop()
	var total int64
	var ours, theirs, ratios []float64
	for lap := range warmLaps + timedLaps {
		var events [][]byte
		for range lapEvents {
			event, text, _ := next()
			events = append(events, text)
			if event.Kind == generator.Bid {
				total += 2 * event.Price
			}
		}
		ours = append(ours, holdfast.lap(events, total))
		theirs = append(theirs, flink.lap(events, total))
		ratios = append(ratios, ours[lap]/theirs[lap])
	}
	b.Logf("events per core-second in each lap: Holdfast %.0f, Flink %.0f", ours, theirs)
	b.ReportMetric(quantile(ours[warmLaps:], 0.5), "holdfast/core-s")
	b.ReportMetric(quantile(theirs[warmLaps:], 0.5), "flink/core-s")
	b.ReportMetric(quantile(ratios[warmLaps:], 0.5), "ratio")
}

// A lane is one system with its two topics.
type lane struct {
	b                  *testing.B
	servers, from, out string
	client             *kgo.Client
	pids               []int
	// `total` is the sum of the result, and `totals` has the part of each key.
	total  int64
	totals map[string]int64
}

func newLane(b *testing.B, k *kafka.Cluster) *lane {
	l := &lane{b: b, servers: k.Bootstrap, from: k.Topic("events", generator.Partitions), out: k.Topic("results", 2), totals: map[string]int64{}}
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Bootstrap), kgo.ConsumeTopics(l.out), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	require.NoError(b, err)
	b.Cleanup(client.Close)
	l.client = client
	return l
}

func (l *lane) startHoldfast(q race) {
	var key string
	if q.keyed {
		key = "PRIMARY KEY"
	}
	r := newRigWith(l.b, harness.Options{})
	r.submit(q.name, fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
		CREATE FOREIGN TABLE events (%s) SERVER bus OPTIONS (topic '%s');
		CREATE FOREIGN TABLE results (auction bigint %s, n bigint, total bigint) SERVER bus OPTIONS (topic '%s');
		INSERT INTO results %s`, l.servers, eventColumns, l.from, key, l.out, q.query), slices.Concat(defaults, []string{"-p", "2"})...)
	l.pids = r.nodes()
}

func (l *lane) startFlink(q race) {
	key, sink := "", "'connector' = 'kafka'"
	if q.keyed {
		key, sink = "PRIMARY KEY NOT ENFORCED", "'connector' = 'upsert-kafka', 'key.format' = 'json'"
	}
	common := fmt.Sprintf("'properties.bootstrap.servers' = '%s', 'value.format' = 'json'", l.servers)
	script := fmt.Sprintf(`CREATE TABLE events (%s) WITH ('connector' = 'kafka', 'topic' = '%s', 'scan.startup.mode' = 'earliest-offset', %s);
		CREATE TABLE results (auction bigint %s, n bigint, total bigint) WITH (%s, 'topic' = '%s', %[3]s,
			'sink.delivery-guarantee' = 'exactly-once', 'sink.transactional-id-prefix' = '%[6]s', 'properties.transaction.timeout.ms' = '600000');
		INSERT INTO results %[7]s`, eventColumns, l.from, common, key, sink, l.out, q.query)

	const runner = "../../nexmark/java/run.sh"
	dir := l.b.TempDir()
	if out, err := exec.CommandContext(l.b.Context(), runner, "build", "flink", dir).CombinedOutput(); err != nil {
		l.b.Fatalf("%v: %s", err, out)
	}
	flink := exec.CommandContext(l.b.Context(), runner, "sql", "flink", dir, "filesystem", "file://"+dir, script)
	flink.Stderr = os.Stderr
	require.NoError(l.b, flink.Start())
	l.b.Cleanup(func() { _ = flink.Wait() }) // the end of the context has killed it
	l.pids = []int{flink.Process.Pid}
}

// lap returns the events that the system processes in a core-second.
func (l *lane) lap(events [][]byte, total int64) float64 {
	ctx, cancel := context.WithTimeout(l.b.Context(), 2*time.Minute)
	defer cancel()
	spent := processorTime(l.b, l.pids, func() {
		for _, text := range events {
			l.client.Produce(ctx, &kgo.Record{Topic: l.from, Value: text}, nil)
		}
		for l.total != total {
			fetches := l.client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				l.b.Fatalf("the result adds up to %d, want %d: %v", l.total, total, err)
			}
			fetches.EachRecord(l.count)
		}
	})
	return float64(len(events)) / spent.Seconds()
}

func (l *lane) count(record *kgo.Record) {
	var row struct{ Total int64 }
	if err := json.Unmarshal(record.Value, &row); err != nil {
		l.b.Fatalf("the result %q: %v", record.Value, err)
	}
	l.total += row.Total - l.totals[string(record.Key)]
	if len(record.Key) > 0 {
		l.totals[string(record.Key)] = row.Total
	}
}
