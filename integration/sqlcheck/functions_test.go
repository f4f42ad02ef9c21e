//go:build full

package sqlcheck_test

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

func startFunctions(t *testing.T) *database {
	d := startComputing(t, english)
	d.reset(strings.Join(statements(t, "functions/schema.sql"), ";\n"), "shops", "sales")
	return d
}

// Rule Q132. Each query also runs as the database prints it.
func TestFunctions_EqualPostgreSQL(t *testing.T) {
	d := startFunctions(t)
	var all []*comparison
	for i, query := range statements(t, "functions/queries.sql") {
		d.run(fmt.Sprintf("CREATE VIEW v%d AS %s", i, query))
		for _, text := range []string{query, fmt.Sprint("TABLE v", i)} {
			all = append(all, d.compare(uint64(len(all)), asView(text), query))
		}
	}
	d.follow("queries.sql", all, statements(t, "functions/changes.sql"))
	for _, c := range all {
		if fails := strings.Contains(c.queries[0], "-- fails"); c.job != nil && (c.filled == 0 || fails != (c.held > 0)) {
			t.Errorf("%s: %d answers had rows and %d an error, want rows, and errors only if the comment says so", c.queries[0], c.filled, c.held)
		}
	}
}

func TestFunctions_AreNotInlinedIfACallCouldDiffer(t *testing.T) {
	const ids, inSQL, inPLpgSQL = "(x int) RETURNS SETOF int ", "LANGUAGE sql AS 'SELECT id FROM sales'", "LANGUAGE plpgsql AS 'BEGIN RETURN QUERY "
	d := startFunctions(t)
	for i, c := range []struct{ reason, function, query string }{
		{"SECURITY DEFINER", ids + "SECURITY DEFINER " + inSQL, ""},
		{"SECURITY DEFINER", "(x int) RETURNS int SECURITY DEFINER " + inSQL, "SELECT @(id) FROM shops"},
		{"SET TimeZone", ids + "SET TimeZone = UTC " + inSQL, ""},
		{"under SET search_path", ids + "SET search_path = other, public LANGUAGE sql AS 'SELECT public.doubled(id) FROM sales'", ""},
		{"not one query", ids + inPLpgSQL + "SELECT id FROM sales; RETURN NEXT 1; END'", ""},
		{"not one query", ids + inPLpgSQL + "EXECUTE ''SELECT id FROM sales''; END'", ""},
		{"not one query", ids + inPLpgSQL + "SELECT id FROM sales; EXCEPTION WHEN OTHERS THEN END'", ""},
		{"not one query", ids + "LANGUAGE plpgsql AS 'DECLARE id int; BEGIN RETURN QUERY SELECT id FROM sales; END'", ""},
		{"not one query", ids + "LANGUAGE plpgsql AS '#variable_conflict use_variable\nBEGIN RETURN QUERY SELECT id FROM sales; END'", ""},
		{"not one query", ids + "LANGUAGE sql AS 'SELECT 1; SELECT id FROM sales'", ""},
		{"a column or a variable", "(shop int) RETURNS SETOF int " + inPLpgSQL + "SELECT id FROM sales WHERE shop = 1; END'", ""},
		{"a column or a variable", "(x int) RETURNS TABLE (id int) " + inPLpgSQL + "SELECT id FROM sales; END'", ""},
		{"a column or a variable", "(x int) RETURNS TABLE (shop int) " + inPLpgSQL + "SELECT s.shop FROM sales s GROUP BY shop; END'", ""},
		{"a column or a variable", "(x int) RETURNS TABLE (shop int) " + inPLpgSQL + "SELECT s.shop / 2 AS shop FROM sales s GROUP BY shop; END'", ""},
		{"the name of the function", ids + "LANGUAGE sql AS 'SELECT @.x FROM (SELECT id AS x FROM sales) @'", ""},
		{"a table's row or a parameter", "(s int) RETURNS jsonb LANGUAGE sql AS 'SELECT to_jsonb(s) FROM sales s WHERE id = $1'", "SELECT @(id) FROM shops"},
		{"a table's row or a parameter", "(sales int) RETURNS SETOF text LANGUAGE sql AS 'SELECT sales::text FROM sales'", ""},
		{"among several rows", "(x int) RETURNS int LANGUAGE sql AS 'SELECT cents FROM sales WHERE id = x UNION ALL SELECT 0'", "SELECT @(id) FROM shops"},
		{"among several rows", "(x int) RETURNS int LANGUAGE sql AS 'SELECT cents FROM sales WHERE shop = x'", "SELECT @(id) FROM shops"},
		{"named found", "(found int) RETURNS SETOF int " + inPLpgSQL + "SELECT found::int FROM sales; END'", ""},
		{"another limit", "(x int) RETURNS int LANGUAGE sql AS 'SELECT id FROM sales ORDER BY id LIMIT 2'", "SELECT count(@(id)) FROM shops"},
		{"without ORDER BY", "(x int) RETURNS int[] LANGUAGE sql AS 'SELECT array_agg(cents) FROM sales WHERE shop = x'", "SELECT @(id) FROM shops"},
		{"the function returns another", "(x int) RETURNS SETOF tags LANGUAGE sql AS 'SELECT tag FROM posts'", ""},
		{"the function returns another", "(x int) RETURNS SETOF bigint " + inPLpgSQL + "SELECT id FROM sales; END'", ""},
		{"the function returns another", "(x int) RETURNS SETOF positive " + inSQL, ""},
		{"more columns", ids + inPLpgSQL + "SELECT id, id FROM sales; END'", ""},
		{"'today'", ids + "LANGUAGE sql AS $$SELECT id FROM sales WHERE at > 'today'$$", ""},
		{"random()", ids + "LANGUAGE sql AS 'SELECT id FROM sales WHERE random() < 2'", ""},
		{"recursive", ids + inPLpgSQL + "SELECT f FROM sales, @(x - 1) f WHERE x > 0; END'", ""},
		{"does not exist", ids + inPLpgSQL + "SELECT id FROM missing; END'", ""},
		{"polymorphic", "(x anyelement) RETURNS SETOF int " + inSQL, ""},
		{"domain", "(x positive) RETURNS SETOF int " + inSQL, ""},
		{"collation", "(x text) RETURNS SETOF int " + inSQL, "SELECT f FROM sales, @(note) f"},
		{"reads no table", ids + "LANGUAGE sql AS 'VALUES (x)'", ""},
		{"ORDINALITY", ids + inSQL, "SELECT * FROM @(1) WITH ORDINALITY"},
		{"beside groups", ids + inSQL, "SELECT count(*), @(1) FROM shops"},
		{"beside another", ids + inSQL, "SELECT generate_series(1, 2), @(1)"},
		{"several rows", ids + inSQL, "SELECT @(1) AS a, @(2) AS b"},
		{"LIMIT", ids + inSQL, "SELECT id, @(1) FROM shops ORDER BY id LIMIT 3"},
	} {
		named := strings.NewReplacer("@", fmt.Sprint("f", i))
		d.run(named.Replace("CREATE FUNCTION @" + c.function))
		query := named.Replace(cmp.Or(c.query, "SELECT * FROM @(1)"))
		if got := d.reasons(query); !strings.Contains(strings.Join(got, "\n"), c.reason) {
			t.Errorf("%s\nwith the function %s\nhas the reasons %q, want %q", query, c.function, got, c.reason)
		}
	}
}

// followFunctionHints is like followQueryHints, for the hints about functions. In each case, `corrected` takes the place of `wrong`.
func (d *database) followFunctionHints(t *testing.T) (hints []string) {
	var all []*comparison
	for i, c := range []struct{ function, query, wrong, corrected string }{
		{"LANGUAGE sql AS 'SELECT @.x FROM (SELECT id AS x FROM sales) @'", "SELECT * FROM @(1)", "@.x FROM (SELECT id AS x FROM sales) @", "@.x FROM sales s"},
		{"LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT x FROM (SELECT id AS x FROM sales) s; END'", "SELECT * FROM @(1)", "SELECT x", "SELECT s.x"},
		{"LANGUAGE sql AS $$SELECT (at > 'today')::int FROM sales$$", "SELECT * FROM @(1)", "(at > 'today')::int FROM sales", "id FROM sales WHERE at < current_date"},
		{"LANGUAGE sql AS 'SELECT length(x::text) FROM sales x'", "SELECT * FROM @(1)", "length(x::text) FROM sales x", "length(x::text) FROM sales s"},
		{"LANGUAGE sql AS 'SELECT id FROM sales LIMIT 1'", "SELECT * FROM @(1)", "LIMIT", "ORDER BY id LIMIT"},
		{"LANGUAGE sql AS 'SELECT id FROM sales'", "SELECT generate_series(1, 2) AS n, @(1)", "generate_series(1, 2) AS n, @(1)", "* FROM generate_series(1, 2) n, @(1)"},
		{"LANGUAGE sql AS 'SELECT id + x FROM sales'", "SELECT * FROM @((SELECT max(id) FROM shops))", "@((SELECT max(id) FROM shops))", "(SELECT max(id) FROM shops) m, @(max)"},
	} {
		named := strings.NewReplacer("@", fmt.Sprint("wrong", i))
		function := "CREATE FUNCTION @(x int) RETURNS SETOF int " + c.function
		d.run(named.Replace(function))
		_, err := d.compile(asView(named.Replace(c.query)))
		if r, ok := errors.AsType[*refusal.Error](err); ok {
			hints = append(hints, r.Hint)
		}
		named = strings.NewReplacer("@", fmt.Sprint("corrected", i))
		d.run(named.Replace(strings.Replace(function, c.wrong, c.corrected, 1)))
		query := named.Replace(strings.Replace(c.query, c.wrong, c.corrected, 1))
		if strings.Contains(c.corrected, "current_date") { // these comparisons have no clock
			_, err = d.compile(asView(query))
			require.NoError(t, err)
			continue
		}
		all = append(all, d.compare(uint64(i), asView(query), query))
	}
	d.follow("the hints about functions", all, statements(t, "functions/changes.sql")[:2])
	return hints
}
