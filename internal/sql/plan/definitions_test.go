package plan_test

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Rule Q33: no part of a name reaches the database as SQL.
func TestForDatabase_KeepsNamesInQuotes(t *testing.T) {
	const name, view = `"Net, ""gross"""`, "CREATE MATERIALIZED VIEW v AS "
	for _, script := range []string{
		view + "SELECT sum(a) OVER @, sum(a) OVER (@ ORDER BY a) FROM t WINDOW @ AS ()",
		view + "SELECT @.a FROM t JOIN u USING (a) AS @",
		view + "SELECT 't'::boolean AS @",
		view + "SELECT make_interval(@ => 1)",
		view + "WITH @ (@) AS (SELECT @::@ COLLATE @ AS @ FROM @.@ @ (@)) SELECT 1 FROM (@ JOIN t USING (@)) @",
		"CREATE FUNCTION @(@ int) RETURNS int LANGUAGE sql IMMUTABLE STRICT RETURN @;" + view + "SELECT @(1)",
		"CREATE VIEW @ (@) AS SELECT 1;" + view + "TABLE @",
		"CREATE MATERIALIZED VIEW @ (@) AS SELECT 1;" + view + "SELECT 1 FROM public.@ x",
	} {
		q, err := plan.ForDatabase(strings.ReplaceAll(script, "@", name), "public", &planv1.Result{Schema: "public", Name: "v"}, nil)
		text := strings.Join(append(q.Setup, q.Query), ";")
		if err != nil || strings.Count(text, name) != strings.Count(script, "@") {
			t.Errorf("%s\nbecomes %s, %v; want %s for each @", script, text, err, name)
		}
	}
}
