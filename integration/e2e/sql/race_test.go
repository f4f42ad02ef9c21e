package sql

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/integration/nexmark/sqlsuite"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var (
	lapEvents = flag.Int("sql.lap", 1_000_000, "the events in a lap of BenchmarkNexmark")
	timedLaps = flag.Int("sql.laps", 3, "the laps of BenchmarkNexmark that count")
	onRocksDB = flag.String("sql.rocksdb", "", "the queries of BenchmarkNexmark that Flink also runs on RocksDB, as in q3,q15 (default: all with state)")
)

// A new JVM reaches its steady rate after about warmEvents events.
const warmEvents = 1_500_000

// A track is what all races share.
type track struct {
	cluster *harness.Cluster
	kafka   *kafka.Cluster
	flinks  []*flink
	dir     string
	// The first lap does not count.
	laps []lap
}

func newTrack(b *testing.B, next func() []byte) *track {
	t := &track{kafka: kafka.Own(b, 1, 1024), flinks: startFlinks(b)}
	t.cluster = harness.Processes(b, harness.Options{Files: true, Flags: []string{"--debug-pprof"}})
	t.dir = t.cluster.FilesDir()
	require.NoError(b, os.WriteFile(filepath.Join(t.dir, "side.csv"), sqlsuite.SideInput(), 0o600))
	for range 1 + *timedLaps {
		t.laps = append(t.laps, newLap(next, *lapEvents))
	}
	return t
}

// BenchmarkAsOfJoin is like BenchmarkNexmark, for an as-of join and Flink's temporal join.
// Its first lap warms the JVM up.
func BenchmarkAsOfJoin(b *testing.B) {
	t := newTrack(b, new(sqlsuite.Versions).Next)
	b.Run("join", func(b *testing.B) { t.race(b, sqlsuite.AsOfJoin, t.flinksFor(sqlsuite.AsOfJoin)) })
}

// BenchmarkNexmark appends events to a topic in laps, which Holdfast and Flink read by turns. A turn ends when a checkpoint has
// committed the last offsets. Each ratio compares with the backend on which Flink is faster.
func BenchmarkNexmark(b *testing.B) {
	t := newTrack(b, sqlsuite.NewGenerator(sqlsuite.DefaultRate).Next)
	var ratios []float64
	for i, q := range sqlsuite.Queries() {
		if i == 0 {
			b.Run("warm-up", func(b *testing.B) { t.warmUp(b, q) })
		}
		if q.Name == "q6" { // Flink cannot run it
			continue
		}
		b.Run(q.Name, func(b *testing.B) { ratios = append(ratios, t.race(b, q, t.flinksFor(q))) })
	}
	if len(t.flinks) > 0 && len(ratios) > 0 {
		fmt.Printf("geometric mean %.2f, worst %.2f\n", geometricMean(ratios), slices.Min(ratios))
	}
}

// flinksFor leaves out RocksDB unless a query needs it.
func (t *track) flinksFor(q sqlsuite.Query) []*flink {
	if q.Stateless || *onRocksDB != "" && !slices.Contains(strings.Split(*onRocksDB, ","), q.Name) {
		return t.flinks[:min(1, len(t.flinks))]
	}
	return t.flinks
}

func geometricMean(values []float64) float64 {
	var sum float64
	for _, v := range values {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(values)))
}

// A race is one query on a topic of its own.
type race struct {
	*track
	sqlsuite.Query
	b     *testing.B
	topic string
	// `ends` has the offsets after the current lap.
	ends map[int32]int64
}

func (t *track) newRace(b *testing.B, q sqlsuite.Query) *race {
	return &race{track: t, Query: q, b: b, topic: t.kafka.Topic(q.Name, lapPartitions)}
}

// warmUp repeats all laps until each JVM has had warmEvents events.
func (t *track) warmUp(b *testing.B, q sqlsuite.Query) {
	var laps []lap
	for len(laps)**lapEvents < warmEvents {
		laps = append(laps, t.laps...)
	}
	r := t.newRace(b, q)
	defer r.stop(t.flinks)
	r.start(t.flinks, slices.Concat(laps...))
}

// start starts the query in all systems, which then read a lap that does not count. They do so side by side, to share their waits.
func (r *race) start(flinks []*flink, untimed lap) {
	for _, f := range flinks {
		f.resume(r.b)
		f.replaceJob(r.b, r.flinkScript(f.backend))
	}
	r.cluster.For(r.b).CommandLine().Must("sql", "--name", r.topic, "-p", "2", "-c", r.script(),
		"--set", "execution.checkpointing.dir="+r.cluster.CheckpointDir(r.topic))
	r.feedHoldfast(untimed)
	for _, f := range flinks {
		r.await(f.backend)
	}
	for _, f := range flinks {
		f.pause(r.b)
	}
}

// feedHoldfast appends a lap to the topic, and waits until Holdfast has published its output.
func (r *race) feedHoldfast(l lap) {
	l.appendTo(r.b, r.kafka, r.topic)
	ends, err := r.kafka.Ends(r.topic, false)
	require.NoError(r.b, err)
	r.ends = ends
	r.await("holdfast")
	r.cluster.For(r.b).WaitJob(r.topic, "the output", published)
}

// race reports each system's events per core-second, and returns the ratio.
func (t *track) race(b *testing.B, q sqlsuite.Query, flinks []*flink) float64 {
	r := t.newRace(b, q)
	defer r.stop(flinks)
	r.start(flinks, t.laps[0])
	rates := map[string][]float64{}
	for _, l := range t.laps[1:] {
		measure := func(system string, pids []int, work func()) {
			rates[system] = append(rates[system], float64(l.events())/processorTime(b, pids, work).Seconds())
		}
		measure("holdfast", pidsOf(t.cluster), func() { r.feedHoldfast(l) })
		for _, f := range flinks {
			measure(f.backend, []int{f.process.Pid}, func() { f.turn(b, func() { r.await(f.backend) }) })
		}
	}
	b.ReportMetric(float64(*lapEvents), "events/lap")
	return report(b, rates)
}

func report(b *testing.B, rates map[string][]float64) (ratio float64) {
	medians := map[string]float64{}
	for system, laps := range rates {
		b.Logf("the laps of %s: %.0f", system, laps)
		medians[system] = quantile(laps, 0.5)
		b.ReportMetric(medians[system], system)
	}
	if len(medians) > 1 {
		ratio = medians["holdfast"] / max(medians["hashmap"], medians["rocksdb"])
		b.ReportMetric(ratio, "ratio")
	}
	return ratio
}

func (r *race) script() string {
	sink := fmt.Sprintf("nowhere OPTIONS (changelog '%t')", r.Changes)
	if r.Name == "q10" {
		sink = fmt.Sprintf(`disk OPTIONS (path '%s/holdfast', "partition-by" 'c6,c7', "sink.rolling-policy.rollover-interval" '1 ms')`, r.dir)
	}
	return fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s', "group.id" 'holdfast');
		CREATE SERVER disk FOREIGN DATA WRAPPER filesystem OPTIONS (format 'csv');
		CREATE SERVER nowhere FOREIGN DATA WRAPPER blackhole;
		CREATE FOREIGN TABLE side_input (id bigint, label text) SERVER disk OPTIONS (path '%s/side.csv');
		%s CREATE FOREIGN TABLE results (%s) SERVER %s; INSERT INTO results %s`, r.kafka.Bootstrap, r.dir, sqlsuite.Schema(r.topic), r.Columns(), sink, r.Text)
}

func (r *race) flinkScript(group string) string {
	sink := "WITH ('connector' = 'blackhole')"
	if r.Name == "q10" {
		sink = fmt.Sprintf("PARTITIONED BY (c6, c7) WITH ('connector' = 'filesystem', 'format' = 'csv', 'path' = 'file://%s/flink')", r.dir)
	}
	return r.InFlink(fmt.Sprintf("'topic' = '%s', 'properties.bootstrap.servers' = '%s', 'properties.group.id' = '%s'", r.topic, r.kafka.Bootstrap, group), sink)
}

// Flink commits offsets only when a poll returns, which takes ten seconds on a silent topic. So each partition gets an event that no
// query selects after each nudgeEvery.
const nudge, nudgeEvery = `{"dateTime":"2024-01-01 00:00:00.000","event_type":3}`, 200 * time.Millisecond

// await waits until a system has committed the end of the lap.
func (r *race) await(group string) {
	nudged := time.Now()
	harness.Until(r.b, "the last offsets of "+group, func() error {
		if time.Since(nudged) > nudgeEvery {
			nudged = time.Now()
			batch := encodeBatch(appendRecord(nil, 0, []byte(nudge)), 1)
			lap{{batch, batch, batch, batch}}.appendTo(r.b, r.kafka, r.topic)
		}
		offsets, err := r.kafka.Committed(group, r.topic)
		for p, end := range r.ends {
			if offsets[p] < end {
				return errors.Join(fmt.Errorf("the offsets are %v, want %v", offsets, r.ends), err)
			}
		}
		return nil
	})
}

func (r *race) stop(flinks []*flink) {
	if r.b.Failed() {
		r.b.Log(r.cluster.For(r.b).CommandLine().Must("describe", r.topic))
	}
	r.cluster.For(r.b).CommandLine().Must("cancel", r.topic)
	for _, f := range flinks {
		f.turn(r.b, func() { f.replaceJob(r.b, "") })
	}
	_, err := kadm.NewClient(r.kafka.Client()).DeleteTopic(r.b.Context(), r.topic)
	require.NoError(r.b, err)
}

func published(job *holdfastv1.JobDescription) error {
	for _, s := range job.GetSinks() {
		if s.GetRecords() > 0 {
			return fmt.Errorf("%d records are not published", s.GetRecords())
		}
	}
	return nil
}
