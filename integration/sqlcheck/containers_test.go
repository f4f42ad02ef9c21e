package sqlcheck_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// Rules Q55 to Q58. Each query also runs as PostgreSQL prints it.
func TestContainers_Written(t *testing.T) {
	d := startWritten(t)
	var all []*comparison
	for i, query := range statements(t, "containers.sql") {
		d.run(fmt.Sprintf("CREATE VIEW v%d AS %s", i, query))
		all = append(all, d.compare(uint64(i), asView(query), query), d.compare(uint64(i), asView(fmt.Sprint("TABLE v", i)), query))
	}
	d.follow("containers.sql", all, statements(t, "changes.sql"))
}

// Rule Q6.
func TestArrays_ThatExplodeHoldTheirView(t *testing.T) {
	d := startWritten(t)
	const query = "SELECT cardinality(array_agg(repeat('x', k))) FROM a"
	c := d.compare(1, asView(query), query)
	d.run("UPDATE a SET k = 4000000")
	require.NoError(t, c.feed(d.changes()))
	if held, err := c.job.Checkpoint(); err != nil || !strings.Contains(held, "exceed 16 MiB") {
		t.Errorf("got the hold %q and the error %v, want a hold that names the limit", held, err)
	}
	d.run("UPDATE a SET k = 1")
	d.follow("after the correction", []*comparison{c}, nil)
}
