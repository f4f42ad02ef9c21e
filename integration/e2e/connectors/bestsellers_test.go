//go:build full

package connectors

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

type sale struct {
	ID       int64  `json:"id"`
	Product  string `json:"product"`
	Quantity int64  `json:"quantity"`
}

// oddTotals and bestsellersQuery are the job as a batch query.
const (
	oddTotals = `
		SELECT at / 500 * 500 AS start, product, sum(quantity) AS sold
		FROM (SELECT *, lag(at) OVER (PARTITION BY id ORDER BY at) AS previous FROM sales) s
		WHERE previous IS NULL OR at - previous >= 200
		GROUP BY 1, 2 HAVING sum(quantity) % 2 = 1`
	bestsellersQuery = `
		SELECT start, rank, product, sold
		FROM (SELECT *, row_number() OVER (PARTITION BY start ORDER BY sold DESC, product) AS rank FROM (` + oddTotals + `) t) r
		WHERE rank <= 3 ORDER BY 1, 2`
)

// market has the sales in a topic and in a table, and one job for each language that ranks them.
type market struct {
	t        *testing.T
	cluster  *harness.Cluster
	kafka    *kafka.Cluster
	db       *postgrestest.Server
	topic    string
	commands map[string]harness.Command
	programs map[string]*harness.Operator
	opening  time.Time
	// times are the unused ms of the first second after the opening. No two sales have the same time.
	times []int
}

// All sales are within the jobs' out-of-orderness of each other, and the clock closes their windows between two rounds. So each round
// after the first revises and withdraws results of distinct, of the window after it, and of top.
func TestBuiltIns_DistinctAndTopEqualTheBatchQueryThroughKills(t *testing.T) {
	seed := harness.Seed()
	t.Logf("HOLDFAST_TEST_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 1))
	m := newMarket(t, random)
	sellSome := func() {
		for range 40 {
			m.sell(sale{ID: random.Int64N(40), Product: fmt.Sprint("p", random.IntN(12)), Quantity: 1 + random.Int64N(4)}, m.timeBelow(1000))
		}
	}
	sellSome()
	for name := range m.commands {
		m.start(name)
	}
	m.awaitRankings("the first sales")

	sellSome()
	for name, program := range m.programs {
		program.Kill()
		m.start(name)
	}
	m.awaitRankings("a kill of the programs")

	for name := range m.programs {
		m.rescale(name)
	}
	sellSome()
	m.cluster.Restart(0)
	m.awaitRankings("a rescale and a kill of the node")

	for i, product := range m.db.Query(t, "SELECT product FROM ("+oddTotals+") t WHERE start = "+fmt.Sprint(m.opening.UnixMilli())+" OFFSET 1") {
		m.sell(sale{ID: int64(100 + i), Product: product, Quantity: 1}, m.timeBelow(500))
	}
	m.awaitRankings("sales that leave one rank in the first window")

	m.sell(sale{ID: 0, Product: "last", Quantity: 1}, 600_499)
	m.awaitRankings("a sale that makes all earlier results final")
}

func newMarket(t *testing.T, random *rand.Rand) *market {
	m := &market{t: t, times: random.Perm(1000), programs: map[string]*harness.Operator{}}
	m.opening = time.Now().Add(-time.Hour).Truncate(time.Second)
	m.commands = map[string]harness.Command{
		"go":         {Path: harness.Binary(t, harness.ConnectorsOperator)},
		"python":     python(t, filepath.Join(harness.ModuleRoot(t), "integration", "e2e", "connectors", "testdata", "bestsellers.py")),
		"java":       java(t, "io.holdfast.conformance.Bestsellers"),
		"typescript": typescript(t, "bestsellers"),
	}
	m.cluster, m.kafka, m.db = startCluster(t, 1), kafka.Shared(t), postgrestest.Start(t)
	m.topic = m.kafka.Topic("sales", 1)
	m.db.Query(t, "CREATE TABLE sales (id bigint, product text, quantity int, at bigint)")
	for name := range m.commands {
		m.db.Query(t, "CREATE TABLE best_"+name+" (start bigint, rank int, product text, sold bigint, PRIMARY KEY (start, rank))")
	}
	return m
}

// timeBelow returns an unused ms below a limit.
func (m *market) timeBelow(limit int) int {
	i := slices.IndexFunc(m.times, func(ms int) bool { return ms < limit })
	ms := m.times[i]
	m.times = slices.Delete(m.times, i, i+1)
	return ms
}

func (m *market) sell(s sale, ms int) {
	at := m.opening.Add(time.Duration(ms) * time.Millisecond)
	value, err := json.Marshal(s)
	require.NoError(m.t, err)
	require.NoError(m.t, m.kafka.Client().ProduceSync(m.t.Context(), &kgo.Record{Topic: m.topic, Value: value, Timestamp: at}).FirstErr())
	m.db.Query(m.t, fmt.Sprintf("INSERT INTO sales VALUES (%d, '%s', %d, %d)", s.ID, s.Product, s.Quantity, at.UnixMilli()))
}

func (m *market) start(name string) {
	command := m.commands[name]
	env := slices.Concat(chaos.Patient(), command.Env, []string{
		"KAFKA=" + m.kafka.Bootstrap, "SALES=" + m.topic, "DATABASE=" + m.db.URL(), "TABLE=best_" + name,
		"HOLDFAST_JOB_NAME=" + name, "HOLDFAST_PARALLELISM=2", "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=300 ms",
	})
	m.programs[name] = harness.StartProgram(m.t, command.Path, command.Args, m.cluster.Addresses(), env...)
}

// rescale halves the parallelism of a job, so that each subtask takes over the keys of another one.
func (m *market) rescale(name string) {
	m.cluster.CommandLine().Must("rescale", name, "-p", "1")
	m.cluster.WaitJob(name, "the new parallelism", func(d *holdfastv1.JobDescription) error {
		for _, o := range d.GetSpec().GetOperators() {
			if o.GetParallelism() != 1 {
				return fmt.Errorf("operator %q has %d subtasks", o.GetUid(), o.GetParallelism())
			}
		}
		return nil
	})
}

// awaitRankings waits until the table of each job holds the result of the batch query.
func (m *market) awaitRankings(after string) {
	want := m.db.Query(m.t, bestsellersQuery)
	for name := range m.programs {
		m.cluster.Until("the rankings of "+name+" after "+after, func() error {
			if got := m.db.Query(m.t, "SELECT * FROM best_"+name+" ORDER BY 1, 2"); !slices.Equal(got, want) {
				return fmt.Errorf("the table has\n%s\nbut the batch query gives\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
			return nil
		})
	}
	m.t.Logf("after %s: %q", after, want)
}
