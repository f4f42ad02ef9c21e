//go:build full

package sql

import (
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/nexmark/sqlsuite"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var (
	raceEvents   = flag.Int("sql.events", 5_000_000, "the events that each query of a race reads")
	raceInterval = flag.Duration("sql.interval", 10*time.Second, "the time between checkpoints in a race")
	raceLock     = flag.String("sql.lock", "", "a file to lock during each turn of a race, so that other work can use the machine in between")
)

func checkpointInterval() string { return fmt.Sprint(raceInterval.Milliseconds(), "ms") }

// A racer is a system that runs one query at a time on a backlog.
type racer interface {
	pids() []int
	start(testing.TB, sqlsuite.Query)
	// checkpoint takes a checkpoint, and waits for it.
	checkpoint(testing.TB) recordCounts
	stop(testing.TB)
}

// recordCounts has the events that a job has read, and the changes of its result.
type recordCounts struct{ read, written int }

// BenchmarkNexmark runs Nexmark's queries in Holdfast and in Flink. A turn can be selected by its name, such as Nexmark/q5/holdfast.
func BenchmarkNexmark(b *testing.B) {
	race(b, "nexmark", sqlsuite.NewGenerator(sqlsuite.DefaultRate).Next, racedQueries()...)
}

// BenchmarkAsOfJoin is like BenchmarkNexmark, for an as-of join and Flink's temporal join.
func BenchmarkAsOfJoin(b *testing.B) {
	race(b, "versions", new(sqlsuite.Versions).Next, sqlsuite.AsOfJoin)
}

// racedQueries leaves out q6, which Flink cannot run.
func racedQueries() []sqlsuite.Query {
	return slices.DeleteFunc(sqlsuite.Queries(), func(q sqlsuite.Query) bool { return q.Name == "q6" })
}

func race(all *testing.B, name string, next func() []byte, queries ...sqlsuite.Query) {
	unlock := lockMachine(all)
	events := newBacklog(all, name, *raceEvents, next)
	unlock()
	var jvm *flink
	for _, q := range queries {
		all.Run(q.Name, func(b *testing.B) {
			b.Run("holdfast", func(b *testing.B) {
				nodes := startRacingNodes(b, events)
				defer lockMachine(b)()
				events.measure(b, nodes, q)
			})
			b.Run("flink", func(b *testing.B) {
				needFlink(b)
				defer lockMachine(b)()
				if jvm == nil {
					jvm = startFlink(b, all, events)
					events.warmUp(b, jvm, q)
				}
				events.measure(b, jvm, q)
			})
		})
	}
}

func lockMachine(b *testing.B) (unlock func()) {
	if *raceLock == "" {
		return func() {}
	}
	file, err := os.OpenFile(*raceLock, os.O_CREATE|os.O_RDONLY, 0o600)
	require.NoError(b, err)
	require.NoError(b, syscall.Flock(int(file.Fd()), syscall.LOCK_EX))
	b.ResetTimer()
	return func() { file.Close() }
}

func geometricMean(values []float64) float64 {
	var sum float64
	for _, v := range values {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(values)))
}

// racingNodes is a new cluster for one query.
type racingNodes struct {
	*backlog
	cluster *harness.Cluster
}

const racingJob = "race"

func startRacingNodes(b *testing.B, events *backlog) racingNodes {
	return racingNodes{events, harness.Processes(b, harness.Options{Files: true, Flags: []string{"--debug-pprof"}})}
}

func (n racingNodes) pids() []int { return pidsOf(n.cluster) }

func (n racingNodes) start(t testing.TB, q sqlsuite.Query) {
	dir := n.cluster.FilesDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "side.csv"), sqlsuite.SideInput(), 0o600))
	sink := fmt.Sprintf("nowhere OPTIONS (changelog '%t')", q.Changes)
	if q.Name == "q10" {
		sink = fmt.Sprintf(`disk OPTIONS (path '%s/results', "partition-by" 'c6,c7', "sink.rolling-policy.rollover-interval" '1 ms')`, dir)
	}
	script := fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s', "group.id" '%s');
		CREATE SERVER disk FOREIGN DATA WRAPPER filesystem OPTIONS (format 'csv');
		CREATE SERVER nowhere FOREIGN DATA WRAPPER blackhole;
		CREATE FOREIGN TABLE side_input (id bigint, label text) SERVER disk OPTIONS (path '%s/side.csv');
		%s CREATE FOREIGN TABLE results (%s) SERVER %s; INSERT INTO results %s`,
		n.kafka.Bootstrap, harness.RandomName("holdfast"), dir, sqlsuite.Schema(n.topic), q.Columns(), sink, q.Text)
	n.cluster.CommandLine().Must("sql", "--name", racingJob, "-p", "2", "-c", script,
		"--set", "execution.checkpointing.dir="+n.cluster.CheckpointDir(racingJob), "--set", "execution.checkpointing.interval="+checkpointInterval())
}

func (n racingNodes) checkpoint(t testing.TB) (c recordCounts) {
	triggered, err := n.cluster.Trigger(racingJob, harness.RandomName("checkpoint"))
	require.NoError(t, err)
	n.cluster.WaitOperation(triggered.GetOperationId())
	totals := n.cluster.WaitJob(racingJob, "the output", published).GetTotals()
	for _, operator := range totals {
		if operator.GetLate() > 0 {
			t.Fatalf("%s has dropped %d late rows", operator.GetOperatorUid(), operator.GetLate())
		}
	}
	return recordCounts{int(totals[0].GetRecordsIn()), int(totals[len(totals)-1].GetRecordsIn())}
}

func (n racingNodes) stop(t testing.TB) {
	if t.Failed() {
		t.Log(n.cluster.CommandLine().Must("describe", racingJob))
	}
	require.NoError(t, n.cluster.Cancel(racingJob))
}

func published(job *holdfastv1.JobDescription) error {
	for _, s := range job.GetSinks() {
		if s.GetRecords() > 0 {
			return fmt.Errorf("%d records are not published", s.GetRecords())
		}
	}
	return nil
}
