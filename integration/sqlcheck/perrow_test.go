//go:build full

package sqlcheck_test

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

// Rule Q120. A query has no state, unless its comment says so.
func TestPerRow_EqualsPostgreSQL(t *testing.T) {
	const columns = "id int, k int, s text, ns int[], j jsonb"
	const topic = kafkaServer + "CREATE FOREIGN TABLE e (" + columns + ") SERVER bus OPTIONS (topic 'e');"
	d := startDatabase(t)
	d.reset(timedSchema+"; CREATE TABLE e ("+columns+", PRIMARY KEY (id))", "e")
	var all []*comparison
	for i, query := range statements(t, "perrow.sql") {
		all = append(all, d.compare(uint64(i), topic+asView(query), query))
	}
	d.follow("perrow.sql", all, []string{
		`INSERT INTO e VALUES (1, 1, 'b:1;a:2;b:3', '{3,1,2,1}', '[{"q": 2.50, "tags": ["x", "y"]}, {"q": 1}]'),
			(2, 3, 'a', '{2,NULL,0}', '[{"tags": []}]'), (3, 2, '', '{}', '[]'), (4, NULL, NULL, NULL, NULL), (5, NULL, ';', '{4}', '[{}]')`,
		"INSERT INTO e VALUES (6, 0, 'c:', '{5,5}', '[]')",
	})
	for _, c := range all {
		if hasState := len(c.plan.GetOperators()) > 2; hasState != strings.Contains(c.script, "has state") {
			t.Errorf("%s: want state only if the comment says so, got:\n%s", c.queries[0], plan.Explain(c.plan))
		}
		if c.filled == 0 {
			t.Errorf("%s: no answer had rows", c.queries[0])
		}
	}
	const windows = `INSERT INTO appended SELECT k, sum(total), date_trunc('hour', at) FROM a, LATERAL (SELECT sum(g) total FROM generate_series(1, v) g) x
		WHERE NOT EXISTS (SELECT FROM generate_series(1, k) g WHERE g = v) GROUP BY 1, 3`
	if explained := plan.Explain(d.planOverTopics(windows)); strings.Contains(explained, "unbounded") {
		t.Errorf("the subqueries have lost event time:\n%s", explained)
	}
}

func TestPerRow_Errors(t *testing.T) {
	insert := func(subquery string) string {
		return topicT("n int", "") + "CREATE FOREIGN TABLE o (c bigint) SERVER bus OPTIONS (topic 'o'); INSERT INTO o SELECT (" + subquery + ") FROM t"
	}
	r := newRecordRig(t)
	r.expect(rowstest.Fails, "division by zero", insert("SELECT sum(1 / g) FROM generate_series(0, n) g"), unkeyed(`{"n":1}`))
	r.expect(rowstest.Fails, "more than one row", insert("SELECT generate_series(0, n)"), unkeyed(`{"n":1}`))

	// Nested subqueries share the limit of rows, and each outer row has its own.
	nested := insert("SELECT count(*) FROM generate_series(1, n) g WHERE EXISTS (SELECT FROM generate_series(g, n))")
	r.expect(`{"c":3200} {"c":3200}`, "", nested, unkeyed(`{"n":3200}`), unkeyed(`{"n":3200}`))
	r.expect(rowstest.Fails, "limit of 10000000 rows", nested, unkeyed(`{"n":5000}`))
}
