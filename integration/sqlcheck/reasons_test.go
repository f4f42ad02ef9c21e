//go:build full

package sqlcheck_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

// recomputing is a catalog whose database also recomputes views.
type recomputing struct{ *database }

func (r recomputing) Database(context.Context, map[string]string) (catalog.Database, error) {
	return struct {
		computingCatalog
		catalog.Describer
	}{computingCatalog{r.catalog, r.computer}, r.catalog.Database.(catalog.Describer)}, nil
}

// reasons returns why a query is recomputed.
func (d *database) reasons(query string) []string {
	script, err := plan.Compile(d.t.Context(), plan.Request{Text: asView(query), Database: d.properties, Catalog: recomputing{d}})
	if err != nil {
		d.t.Fatalf("%s: %v", query, err)
	}
	return plan.Views(script.Plan)[0].Query.GetReasons()
}

// Rules Q75 and Q76. Each case is a query, and a part of each of its reasons. A query without reasons must equal PostgreSQL.
func TestReasons_AreAllListed(t *testing.T) {
	d := startComputing(t, english)
	d.reset(strings.Join(statements(t, "schema.sql"), ";"), "a", "b")
	var all []*comparison
	for _, text := range statements(t, "reasons.sql") {
		if strings.HasPrefix(text, "CREATE") {
			d.run(text)
			continue
		}
		parts := strings.Split(text, " -- ")
		query, want := parts[0], parts[1:]
		got := d.reasons(query)
		isMissing := func(part string) bool { return !strings.Contains(strings.Join(got, "\n"), part) }
		if len(got) != len(want) || slices.ContainsFunc(want, isMissing) {
			t.Errorf("%s\nhas the reasons %q", text, got)
		} else if len(want) == 0 {
			all = append(all, d.compare(0, asView(query), query))
		}
	}
	d.follow("reasons.sql", all, statements(t, "changes.sql"))
}

func TestReasons_Generated(t *testing.T) {
	d := startComputing(t, english)
	g := sqlcheck.New(*firstSeed)
	g.Subqueries, g.Windows, g.RowFunctions, g.Delegated = true, true, true, true
	d.reset(g.Schema() + "; ALTER TABLE t2 SET UNLOGGED")
	for range *queryCount / 10 {
		query := g.RecomputedQuery()
		got := strings.Join(d.reasons(query), "\n")
		if strings.Contains(got, "a bug") {
			t.Errorf("%s\n%s", query, got)
		}
		for construct, reason := range map[string]string{"RECURSIVE": "RECURSIVE", "rows_of_t1": "rows_of_t1", " t2 ": "unlogged"} {
			if strings.Contains(query, construct) && !strings.Contains(got, reason) {
				t.Errorf("%s\nhas the reasons %q, want %q too", query, got, reason)
			}
		}
	}
}
