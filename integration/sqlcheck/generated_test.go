//go:build full

package sqlcheck_test

import (
	"flag"
	"fmt"
	"regexp"
	"testing"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/testseed"
)

var (
	firstSeed  = flag.Uint64("sql.seed", testseed.First(), "the seed of the first schema")
	queryCount = flag.Uint64("sql.queries", 500, "the number of generated queries")
)

const (
	queriesPerSchema      = 50
	transactionsPerSchema = 10
)

func TestGenerated_EqualsPostgreSQL(t *testing.T) { runGenerated(t, *queryCount, false, false) }

func TestSubqueries_Generated(t *testing.T) { runGenerated(t, *queryCount/2, true, false) }

func TestWindows_Generated(t *testing.T) { runGenerated(t, *queryCount/2, true, true) }

func runGenerated(t *testing.T, count uint64, subqueries, windows bool) {
	d := startDatabase(t)
	var answers, filled, held int
	for i := range max(1, count/queriesPerSchema) {
		for _, c := range d.runSeed(*firstSeed+i, subqueries, windows) {
			answers += c.answers
			filled += c.filled
			held += c.held
		}
	}
	t.Logf("%d answers compared: %d with rows, %d with an error", answers, filled, held)
	if filled < answers/2 {
		t.Errorf("only %d of %d answers had rows, want at least half", filled, answers)
	}
}

func (d *database) runSeed(seed uint64, subqueries, windows bool) (all []*comparison) {
	g := sqlcheck.New(seed)
	g.MayFail = true
	g.Subqueries = subqueries
	g.Windows = windows
	g.Delegated = d.computer != nil
	d.reset(g.Schema(), g.Tables()...)
	for i := range uint64(queriesPerSchema) {
		queries := []string{d.withinLimits(g)}
		script := asView(queries[0])
		switch i % 10 {
		case 0: // the binder gets the query as PostgreSQL prints it
			d.run(fmt.Sprintf("CREATE VIEW v%d AS %s", i, queries[0]))
			script = asView(fmt.Sprint("TABLE v", i))
		case 1:
			queries = append(queries, d.withinLimits(g), queries[0])
			script += "; CREATE MATERIALIZED VIEW other AS " + queries[1] + "; CREATE MATERIALIZED VIEW again AS TABLE result"
		case 2:
			if d.computer == nil { // only the nodes sort a bare SELECT
				script = queries[0]
			}
		}
		all = append(all, d.compare(seed*queriesPerSchema+i, script, queries...))
	}
	d.follow(fmt.Sprint("-sql.seed=", seed), all, transactions(g))
	return all
}

// beyondLimits matches the refusals of the few generated queries that are too large as joins, or that read the clock in a way that needs
// the database.
var beyondLimits = regexp.MustCompile(`too large once|plan of a query may have|inputs all end|every tick`)

// withinLimits returns a query. After three refusals it returns any, so that a test fails if refusals are common.
func (d *database) withinLimits(g *sqlcheck.Generator) string {
	if d.computer != nil {
		return d.delegable(g)
	}
	for range 3 {
		query := g.Query()
		if !g.Subqueries && !g.Clock {
			return query
		}
		_, err := d.compile(asView(query))
		if err == nil || !beyondLimits.MatchString(err.Error()) {
			return query
		}
		d.t.Log(err)
	}
	return g.Query()
}

func transactions(g *sqlcheck.Generator) (all []string) {
	for range transactionsPerSchema {
		all = append(all, g.Transaction())
	}
	return all
}
