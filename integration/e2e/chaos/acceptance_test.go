//go:build full

package chaos

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
)

// TestKafkaToKafka_Kills kills operators, leaders, hosts and brokers while records go
// from a topic to another: in the end each is counted once, and the output has, for each
// key in order, what the sink's guarantee says, as a reader of committed records sees it
// and as Kafka's console consumer does. The offsets that Kafka's own command shows are
// those of a completed checkpoint, in the end of the newest (invariants 5 and 10).
func TestKafkaToKafka_Kills(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	var v chaos.Victims
	v.Operators, v.Leaders, v.Hosts, v.Brokers = harness.Victims()
	k := kafka.Own(t, 3, 384)
	r := chaos.NewRun(t, harness.Processes(t, harness.Options{SessionTimeout: chaos.Session, SnapshotThreshold: 5000}), k, harness.Seed(), 2, 100, harness.Sink())
	r.Job.Interval, r.Job.Timeout, r.Job.Backend, r.Job.Directory = time.Second, 5*time.Second, "filesystem", r.C.CheckpointDir("job")
	v.Outage = harness.BrokerOutage()
	r.Job.TransactionTimeout = v.Outage / 3
	r.Start()
	r.Start()
	r.WaitRunning(1)
	stop := r.Feed.Flow(2, 20*time.Millisecond)
	r.Kill(v, harness.Records(), harness.Seed())
	r.CheckShown()
	stop()
	in, verdict := r.Finish()
	t.Logf("%+v killed, %d refused: %+v", v, r.Refused(), verdict)
	if err := verdict.Err(r.Job.Guarantee); err != nil {
		t.Error(err)
	}
	ends := r.C.WaitCheckpoint(r.Job.Name, 0)
	shown := r.ShownByKafka()
	for p, o := range chaos.Positions(ends) {
		if shown[p] != o {
			t.Errorf("Kafka's command shows %v, and the newest checkpoint %d is at %v", shown, ends.Id, chaos.Positions(ends))
		}
	}
	if r.Job.Output != "" {
		r.CheckConsoleConsumer(in)
	}
	r.C.VerifyReplicas()
}

// TestKafkaToKafka_Zombies stops an operator with its output out, and a host that publishes
// in the middle of a transaction, for longer than the session timeout, and lets them go on
// while others do their work: what they say then is refused, and each round must have refused
// something (invariant 1, E8). An operator with an exactly-once sink gives its attempt up with
// its stream and says nothing late, so that of the operator is shown with the other guarantee.
func TestKafkaToKafka_Zombies(t *testing.T) {
	for guarantee, points := range map[string][]crashpoint.Point{
		job.AtLeastOnce: {crashpoint.OutputSafe},
		job.ExactlyOnce: {crashpoint.Producing, crashpoint.OffsetsSent},
	} {
		t.Run(guarantee, func(t *testing.T) {
			x, stop := crashes(t, "filesystem", func(x *chaos.Crashes) { x.Job.Guarantee = guarantee })
			x.WaitProgress()
			for _, p := range points {
				zombies(t, x, string(p), func() { x.Round(p, crashpoint.Stop) })
			}
			stop()
			_, v := x.Finish()
			t.Logf("%+v", v)
			if err := v.Err(guarantee); err != nil {
				t.Error(err)
			}
			x.C.VerifyReplicas()
		})
	}
}

// zombies runs a round until it has refused something, and that as often as asked for.
func zombies(t *testing.T, x *chaos.Crashes, what string, round func()) {
	t.Helper()
	const tries = 5
	for n := range harness.Stale() {
		refused := uint64(0)
		for try := 0; refused == 0; try++ {
			if try == tries {
				t.Fatalf("%s: nothing late was refused in %d rounds, so nothing was shown", what, tries)
			}
			before := x.Refused()
			round()
			refused = x.Refused() - before
		}
		t.Logf("%s, round %d: %d refused", what, n+1, refused)
	}
}

// TestExpect_DuplicatesOnlyWithAtLeastOnce is what Flink's users are told to expect: with
// at-least-once, a high interval and several kills there are duplicates, and nothing is
// lost. Each kill is at the one moment at which the output of a checkpoint is out and the
// checkpoint is not complete, so without a repetition the test fails.
func TestExpect_DuplicatesOnlyWithAtLeastOnce(t *testing.T) {
	const kills, each = 3, 100
	for _, guarantee := range guarantees() {
		t.Run(guarantee, func(t *testing.T) {
			t.Parallel()
			x, stop := crashes(t, "memory", func(x *chaos.Crashes) { x.Job.Guarantee, x.Job.Interval = guarantee, time.Hour })
			stop()
			x.Trigger()
			for range kills {
				x.Feed.Produce(each / 2)
				x.Feed.Flush()
				x.WaitCounted(x.Feed.Written())
				x.KillAt(crashpoint.OutputSafe, x.TriggerAnyhow)
				x.WaitRunning(1)
			}
			x.WaitCounted(x.Feed.Written())
			x.Trigger()
			_, v := x.Finish()
			t.Logf("%d kills: %+v", kills, v)
			if err := v.Err(guarantee); err != nil {
				t.Error(err)
			}
			if guarantee == job.AtLeastOnce && v.Doubled < each {
				t.Errorf("%d results came twice, and at least the %d in front of the first kill must", v.Doubled, each)
			}
		})
	}
}

// guarantees are those that the sinks of this tier are tested with.
func guarantees() []string { return []string{job.AtLeastOnce, job.ExactlyOnce} }

// crashes starts a cluster with crash points and a job of two processes, of which one
// works, under traffic until stop.
func crashes(t *testing.T, backend string, tune ...func(*chaos.Crashes)) (x *chaos.Crashes, stop func()) {
	t.Helper()
	k := kafka.Shared(t)
	control, err := crashpoint.NewControl(filepath.Join(t.TempDir(), "crashpoints"))
	if err != nil {
		t.Fatal(err)
	}
	c := harness.Processes(t, harness.Options{Program: harness.CrashBuild, SessionTimeout: shortSession, Env: []string{control.Env()}})
	x = crashJob(t, c, k, control, backend, tune...)
	return x, x.Feed.Flow(3, 20*time.Millisecond)
}

// crashJob starts a job of two processes with crash points, of which one works.
func crashJob(t *testing.T, c *harness.Cluster, k *kafka.Cluster, control *crashpoint.Control, backend string, tune ...func(*chaos.Crashes)) *chaos.Crashes {
	t.Helper()
	x := &chaos.Crashes{Run: chaos.NewRun(t, c, k, harness.Seed(), 2, 40, harness.Sink()), Control: control, Done: map[string]int{}}
	x.Program = chaos.OwnProgram(t, harness.CrashOperator)
	x.Env, x.Job.Backend, x.Job.Interval, x.Job.Timeout = []string{control.Env()}, backend, 250*time.Millisecond, 3*time.Second
	if backend != "memory" {
		x.Job.Directory = c.CheckpointDir(x.Job.Name)
	}
	for _, f := range tune {
		f(x)
	}
	x.Begin()
	return x
}
