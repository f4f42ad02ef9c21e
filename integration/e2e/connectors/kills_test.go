//go:build full

package connectors

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

// job is a program that reads the orders, and writes its result to a table and to Parquet files. It gets the variables that
// clients/python/examples/shop/README.md describes. The rig sets its name, parallelism and checkpoints.
type job struct {
	language string
	result   result
	// command builds the program, and returns its Path, Args and Env.
	command func(*testing.T) harness.Command
}

var jobs = []job{
	{"Python", revenue, func(t *testing.T) harness.Command {
		return python(t, filepath.Join(harness.ModuleRoot(t), "clients", "python", "examples", "shop", "job.py"))
	}},
	{"Java", numbered, func(t *testing.T) harness.Command { return java(t, "io.holdfast.conformance.NumberedOrders") }},
	{"TypeScript", numbered, func(t *testing.T) harness.Command { return typescript(t, "numbered") }},
	{"Go", numbered, func(t *testing.T) harness.Command {
		return harness.Command{Path: harness.Binary(t, harness.ConnectorsOperator)}
	}},
}

func TestConnectors_RowsAreWrittenOnceThroughKills(t *testing.T) {
	for _, j := range jobs {
		t.Run(j.language, func(t *testing.T) { survive(t, j) })
	}
}

// survive kills each kind of victim once in every five kills. A rescale and a new version each come right before a kill.
func survive(t *testing.T, j job) {
	r, seed, kills := newRig(t, j), harness.Seed(), harness.Kills()
	t.Logf("HOLDFAST_TEST_SEED=%d", seed)
	random, stop := rand.New(rand.NewPCG(seed, 1)), r.shop.flow(seed)
	victims := []struct {
		name string
		kill func()
	}{
		{"a program", func() { r.killProgram(random.IntN(len(r.programs))) }},
		{"the publisher of the table", func() { r.killPublisher("postgres") }},
		{"the publisher of the files", func() { r.killPublisher("filesystem") }},
		{"the leader", func() { r.cluster.Restart(r.cluster.Leader().Index) }},
		{"the database", func() { r.db.Kill(); r.db.Restart() }},
	}
	var turns []int
	for len(turns) < kills {
		turns = append(turns, random.Perm(len(victims))...)
	}
	r.deploy()
	for i, turn := range turns[:kills] {
		rows := r.awaitProgress()
		if i == kills/3 {
			r.rescale(3)
		}
		if i == 2*kills/3 {
			r.deploy()
		}
		t.Logf("kill %d, after %d rows: %s", i+1, rows, victims[turn].name)
		victims[turn].kill()
	}
	r.awaitProgress()
	r.check(j.result.rows(stop()))
}
