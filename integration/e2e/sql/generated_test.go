//go:build full

package sql

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/testseed"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

var (
	firstSeed  = flag.Uint64("sql.seed", testseed.First(), "the seed of the first schema")
	queryCount = flag.Int("sql.queries", 3, "the number of generated queries")
)

// Each schema gets a cluster and a database of its own.
const viewsPerJob, queriesPerSchema = 5, 10

func TestGenerated_EveryStateIsPostgreSQLs(t *testing.T) {
	t.Parallel()
	for left, seed := *queryCount, *firstSeed; left > 0; left, seed = left-queriesPerSchema, seed+1 {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { survive(t, seed, min(left, queriesPerSchema)) })
	}
}

// generate returns an oracle whose queries take the three ways in turn, and the indexes of those in each mode. The seed chooses the locale.
func generate(t *testing.T, g *sqlcheck.Generator, seed uint64, count int) (o *oracle, incremental, others []int) {
	r := newRig(t)
	r.db.UseLocale([]string{postgrestest.English, postgrestest.ICU}[seed%2])
	o = oracleOn(r, g.Schema())
	ways := []string{onNodes, delegated, recomputed}
	var queries []string
	for i := range max(count, len(ways)) {
		way := ways[i%len(ways)]
		queries = append(queries, o.draw(g, way, i < len(ways)))
		if way == recomputed {
			others = append(others, i)
		} else {
			incremental = append(incremental, i)
		}
	}
	o.ask(queries)
	return o, incremental, others
}

func survive(t *testing.T, seed uint64, count int) {
	g := sqlcheck.New(seed)
	g.Subqueries, g.Windows, g.RowFunctions, g.Delegated = true, true, true, true
	o, incremental, others := generate(t, g, seed, count)
	groups := slices.Collect(slices.Chunk(incremental, viewsPerJob))
	extra := make(chan string, 1)
	stop := o.repeat(60*time.Millisecond, func() string {
		select {
		case statement := <-extra:
			return stepped(statement + ";" + g.Transaction())
		default:
			return keepPace + stepped(g.Transaction())
		}
	})
	for i, group := range groups {
		job := fmt.Sprint("job", i)
		o.await("the views of "+job, o.maintain(job, group, "--set", "sql.mode=incremental"))
		o.read(job, len(group))
	}
	isDelegate := func(op *holdfastv1.Operator) bool { return strings.Contains(op.String(), "delegate") }
	if !slices.ContainsFunc(o.cluster.MustDescribe("job0").GetSpec().GetOperators(), isDelegate) {
		t.Fatal("the first job delegates nothing")
	}
	o.recompute(others)
	kill := o.kills()[int(seed)%len(o.kills())]
	faults := append(o.kills(),
		fault{"a kill of the recomputing node", func() { o.killNodeOf(recomputingJob, sourceNode) }},
		fault{"two rescales", func() {
			o.rescale(2)
			o.check("a rescale")
			o.rescale(3)
		}},
		fault{"TRUNCATE", func() { extra <- "TRUNCATE " + strings.Join(g.Tables(), ", ") }},
		fault{"a rebuild with " + kill.name, func() { o.rotate(groups, kill.cause) }},
	)
	for _, i := range rand.New(rand.NewPCG(seed, 1)).Perm(len(faults)) {
		faults[i].cause()
		const states = "SELECT count(DISTINCT tick) FROM observed WHERE job = 'job0'"
		o.await("further states after "+faults[i].name, "SELECT ("+states+") > 3 + "+o.db.Query(t, states)[0])
		o.check(faults[i].name)
	}
	stop()
	o.finish()
}

// keepPace is a statement that delays a transaction. The further the slowest job is behind, the longer the delay, so the backlog stays short.
const keepPace = `SELECT pg_sleep(least(1, (clock.tick - slowest.tick) / 300.0))
	FROM clock, (SELECT max(tick) AS tick FROM observed GROUP BY job ORDER BY 1 LIMIT 1) slowest;`

// rotate rebuilds each job, so that every view gets the query, the columns and the key of its neighbour.
func (o *oracle) rotate(groups [][]int, meanwhile func()) {
	var conditions []string
	for i, group := range groups {
		conditions = append(conditions, o.maintain(o.jobs[i], slices.Concat(group[1:], group[:1]), "--rebuild"))
	}
	meanwhile()
	for _, isThere := range conditions {
		o.await("the rebuilt views", isThere)
	}
}
