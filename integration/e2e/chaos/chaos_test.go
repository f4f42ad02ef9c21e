//go:build full

package chaos

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/eventtime"
	"github.com/holdfast-io/holdfast/integration/harness"
)

var printPlan = flag.Bool("plan", false, "print the faults of HOLDFAST_TEST_SEED, and do none of them")

// TestChaos runs a job from Kafka to Kafka while nodes, processes of the job and brokers
// are killed and stopped, links are cut, disks fail, and the job moves to another
// parallelism and state backend by a savepoint, some of it at the same time. Input, state,
// every checkpoint that it looks at, output and shown offsets must agree. Beside it programs with
// windows, timers and joins put out what follows from their records, once, and a job with large state on rocksdb is
// rescaled and released again. Each commit of a SQL job must equal PostgreSQL's answer.
func TestChaos(t *testing.T) {
	seed := harness.Seed()
	if *printPlan {
		fmt.Print(chaos.Plan{Seed: seed, Longest: 2 * chaos.Session}.Print(100))
		return
	}
	harness.RequireEnv(t, harness.EnvBin)
	t.Logf("seed %d (HOLDFAST_TEST_SEED)", seed)
	x := chaos.Start(t, seed, harness.Sink(), shopSecret)
	stop := x.Feed.Flow(30, 150*time.Millisecond) // with a request for each record the brokers would take a core
	query := startSQLJob(t, x.C, seed)
	large := chaos.StartLarge(x)
	timed := eventtime.NewBeside(t, x)
	for end := time.Now().Add(harness.ChaosTime()); time.Now().Before(end); {
		large.Step()
		x.Step()
		timed.Step()
		query.step()
	}
	query.finish()
	timed.Finish()
	large.Judge()
	stop()
	r := x.Report()
	fmt.Println(r)
	if err := r.Err(x.Job.Guarantee); err != nil {
		t.Error(err)
	}
	x.C.VerifyReplicas()
}
