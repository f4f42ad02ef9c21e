//go:build full

package sqlcheck_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestRowFunctions_EqualPostgreSQL(t *testing.T) {
	d := startWritten(t)
	var all []*comparison
	for i, query := range statements(t, "rowfunctions.sql") {
		d.run(fmt.Sprintf("CREATE VIEW v%d AS %s", i, query))
		all = append(all, d.compare(uint64(i), asView(query), query), d.compare(0, asView(fmt.Sprint("TABLE v", i)), query))
	}
	d.follow("rowfunctions.sql", all, statements(t, "changes.sql"))
}

// Rules Q6 and Q50: the result waits while one row has too many results, and is right again once that row is gone.
func TestRowFunctions_AnExplosionHoldsTheResult(t *testing.T) {
	d := startWritten(t)
	const query = "SELECT id, count(*) FROM a, generate_series(1, k) i, generate_series(1, n::bigint) m GROUP BY 1"
	c := d.compare(1, asView(query), query)
	d.run("UPDATE a SET k = 2000000000 WHERE id = 1")
	require.NoError(t, c.feed(d.changes()))
	if held, err := c.job.Checkpoint(); !strings.Contains(held, "generate_series has exceeded") {
		t.Errorf("the job says %q and %v, want a hold that names the function and its limit", held, err)
	}
	d.run("UPDATE a SET k = 2 WHERE id = 1")
	d.follow("after the explosion", []*comparison{c}, nil)
}

// The clock starts before a date that the tables have, and passes it.
func TestRowFunctions_GeneratedWithTheClock(t *testing.T) {
	d := startDatabase(t)
	fixed := strings.NewReplacer("now()", "clock()", "current_date", "clock()::date")
	for n := range max(1, *queryCount/queriesPerSchema/4) {
		g := sqlcheck.New(*firstSeed + n)
		g.RowFunctions = true
		g.Clock = true
		g.Subqueries = (*firstSeed+n)%2 == 0
		d.reset(g.Schema()+"; CREATE TABLE clock AS SELECT now(); CREATE FUNCTION clock() RETURNS timestamptz STABLE LANGUAGE sql AS 'TABLE clock'", g.Tables()...)
		var all []*comparison
		for i := range uint64(queriesPerSchema) {
			query := d.withinLimits(g)
			all = append(all, d.compare(i, asView(query), fixed.Replace(query)))
		}
		for step, transaction := range transactions(g) {
			d.followAt(time.Date(2024, time.February, 27, 13*step, 0, 0, 0, time.UTC), all, transaction)
		}
	}
}
