package sqlcheck_test

import (
	"fmt"
	"strings"
	"testing"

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
