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
)

var (
	firstSeed  = flag.Uint64("sql.seed", sqlcheck.DefaultSeed(), "the seed of the first schema")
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

func survive(t *testing.T, seed uint64, count int) {
	g := sqlcheck.New(seed)
	g.Subqueries = true
	g.Windows = true
	schema := g.Schema()
	var queries []string
	var indexes []int
	for i := range count {
		queries = append(queries, smallQuery(g))
		indexes = append(indexes, i)
	}
	o, groups := newOracle(t, schema, queries), slices.Collect(slices.Chunk(indexes, viewsPerJob))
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
		o.await("the views of "+job, o.maintain(job, group))
		o.read(job, len(group))
	}
	kill := o.kills()[int(seed)%len(o.kills())]
	faults := append(o.kills(),
		fault{"two rescales", func() {
			o.rescale(2)
			o.check("a rescale")
			o.rescale(3)
		}},
		fault{"TRUNCATE", func() { extra <- "TRUNCATE " + strings.Join(g.Tables()[:2], ", ") }},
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

// smallQuery returns a query of which five fit into one job. The largest ones need over a hundred states each; sqlcheck has those.
func smallQuery(g *sqlcheck.Generator) string {
	for {
		if query := g.Query(); strings.Count(query, "SELECT") <= 5 {
			return query
		}
	}
}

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
