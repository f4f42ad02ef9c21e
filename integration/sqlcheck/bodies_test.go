//go:build full

package sqlcheck_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

var bodyCount = flag.Int("sql.bodies", 300, "the number of generated functions")

// bodyGrammar has the choices for each <symbol>. Within one function, <p> and <q> are the parameters, in any spelling. <t> is the name of sales in
// FROM, and <u> that of shops. Every ORDER BY is total, so only a choice without one can be open.
var bodyGrammar = map[string][]string{
	"name":  {"x", "y", "shop", "cents", "id", "s", "h", "sales", "n", "least_", "found"},
	"alias": {"s", "s", "s", "x", "shop", "n", "sales", "@"},
	"type":  {"int", "int", "int", "bigint", "numeric(4, 1)", "float8", "smallint", "int", "text", "char(3)", "varchar(1)"},
	"option": {"", "", "", "STRICT", "STABLE", "IMMUTABLE", "STABLE STRICT", "SET search_path = other, public", "SET search_path = public",
		"SET work_mem = '8MB'", "SECURITY DEFINER", "PARALLEL SAFE COST 1"},
	"result":  {"int", "bigint", "numeric", "numeric(3, 1)", "text", "char(1)", "varchar(1)", "float8"},
	"default": {"", "", " DEFAULT 2", " DEFAULT NULL", " DEFAULT 1.5", " DEFAULT '1'"},

	"column": {"<t>.cents", "<t>.id", "<t>.shop", "cents", "shop"},
	"value": {"<column>", "<column>", "<p>", "<q>", "<column> + <p>", "<column> / 2.0", "coalesce(<column>, <q>)", "1", "NULL::int", "doubled(<t>.id)",
		"CASE WHEN <p> = 0 THEN 0 ELSE <column> / <p> END", "coalesce(<q>, 10 / (<t>.id - <t>.id))", "length(to_jsonb(<t>)::text)", "length(<t>::text)",
		"length(<t>.note::char(3) || 'x')", "(<p>)::int", "total_of(<t>.shop)", "dearest(<q>::int)", "greatest(<p>, <column>)",
		"(SELECT count(*) FROM shops <u> WHERE <u>.id <= <p>)", "(SELECT max(<u>.id + <p>) FROM shops <u> WHERE <u>.id = <t>.shop)",
		"octet_length(<p> || 'x')", "octet_length(<q>)", "'12'", "(<p> = '2')::int",
		"(SELECT sum(<p>) FROM shops <u>)", "(SELECT <u>.least FROM shops <u> WHERE <u>.id >= <p> LIMIT 1)"},
	"total": {"count(*)", "sum(<column>)", "max(<column> + <p>)", "count(<p>)", "sum(<q>)", "avg(<column>)", "count(*) FILTER (WHERE <p> > 1)",
		"count(DISTINCT <column>) + <q>", "count(*) FILTER (WHERE <column> > <p>)", "(array_agg(<t>.cents))[1]", "(array_agg(<t>.cents ORDER BY <t>.id DESC))[1]",
		"ascii(string_agg(<t>.cents::text, ''))", "coalesce(sum(<column>), <q>)", "min(<t>.id ORDER BY <p>)"},
	"where": {"", "WHERE <t>.id = <p>", "WHERE <t>.id = <p>", "WHERE <column> = <p>", "WHERE <column> > <p>", "WHERE <p> IS NULL OR <column> <= <p>",
		"WHERE <t>.id = <p> OR <t>.id = <q>", "WHERE <t>.id IN (<p>, <q>)", "WHERE <t>.id = <p> + 1 AND <column> <> <q>", "WHERE <p> > <q>",
		"WHERE <t>.id = <t>.shop", "WHERE <t>.id / 2 = <p>", "WHERE EXISTS (SELECT FROM shops <u> WHERE <u>.id = <t>.shop AND <u>.id >= <q> LIMIT 1)"},
	"from": {"<sales>", "<sales>", "<sales>", "<sales> JOIN shops <u> ON <u>.id = <t>.shop", "<sales> LEFT JOIN shops <u> ON <u>.id = <q>",
		"shops <u> LEFT JOIN <sales> ON <u>.id = <t>.shop", "<sales> JOIN shops <u> ON <u>.id >= <t>.shop", "<sales> FULL JOIN shops <u> ON <u>.id = <t>.id",
		"(SELECT * FROM sales ORDER BY id DESC) <t>", "of_shop(<p>::int) <t>"},
	"order": {"", "", "ORDER BY <t>.cents DESC, <t>.id, 1", "ORDER BY <p>, <t>.id DESC, 1", "ORDER BY 1 DESC", "ORDER BY <t>.id * <q>, 1"},
	"limit": {"", "", "", "LIMIT 1", "LIMIT 2", "OFFSET 1", "LIMIT <q>", "LIMIT 1 OFFSET <q>", "LIMIT ALL", "LIMIT 0"},
	"group": {"<t>.shop", "<t>.shop, <p>", "<p>", "ROLLUP (<t>.shop)", "ROLLUP (<p>)", "<name>", "CUBE (<p>, <q>)"},
	"query": {
		"SELECT <value> FROM <from> <where> <order> <limit>",
		"SELECT <value> FROM <from> <where> <order> <limit>",
		"SELECT <value> AS <name> FROM <from> <where> ORDER BY <name> DESC, 1 <limit>",
		"SELECT <total> FROM <from> <where>",
		"SELECT <total> FROM <from> <where> HAVING count(*) > <q>",
		"SELECT <total> FROM <from> <where> GROUP BY <group> <limit>",
		"SELECT <total> + coalesce(<p>, 100) FROM <from> <where> GROUP BY <group> ORDER BY 1 <limit>",
		"SELECT <t>.shop AS <name> FROM <from> <where> GROUP BY <group> ORDER BY 1 DESC",
		"SELECT DISTINCT <value> FROM <from> <where> <limit>",
		"SELECT DISTINCT ON (<column>) <value> FROM <from> <where>",
		"SELECT DISTINCT ON (<p>) <value> FROM <from> <where> ORDER BY <p>, <t>.id DESC, 1",
		"SELECT <value> FROM <from> <where> UNION ALL SELECT -1 <limit>",
		"SELECT <value> FROM <from> <where> UNION SELECT <p> ORDER BY 1 DESC <limit>",
		"SELECT <t>.id * row_number() OVER () FROM <from> <where> ORDER BY 1",
		"SELECT sum(<p>) OVER (ORDER BY <t>.id) FROM <from> <where> ORDER BY 1 DESC",
		"WITH <name> AS (SELECT <value> AS v, <p> FROM <from> <where>) SELECT max(v) FROM <name>",
		"SELECT coalesce((SELECT <value> FROM <from> <where>), <q>)",
		"SELECT (ARRAY(SELECT <value> FROM <from> <where> <order>))[1]",
		"VALUES ((SELECT <total> FROM <from>)), (-1)",
		"SELECT generate_series(<t>.id + 1, <t>.id, -1) FROM <from> <where> <order>",
		"SELECT <p> - <q>",
		"SELECT concat(<p>, '|', <q>)",
		"SELECT coalesce(<p>, <q>, '07')",
		"SELECT CASE WHEN <p> > 1 THEN <q> / <p> END",
	},

	"argument":  {"id", "id", "least", "1", "2", "0", "NULL", "'2'", "id + 1", "least - 5", "id::smallint", "name", "'1 '", "id::text::char(2)", "least / 4.0"},
	"constant":  {"1", "2", "0", "NULL", "'2'"},
	"arguments": {"<argument>", "<argument>, <argument>", "<argument>, <argument>", "<second> => <argument>, <first> => <argument>"},
	"valueCall": {"SELECT id, @(<arguments>) FROM shops", "SELECT id, @(<arguments>) AS a, @(<arguments>) AS b FROM shops",
		"SELECT id FROM shops WHERE @(<arguments>) IS NULL", "SELECT id, CASE WHEN least <> 0 THEN @(<arguments>) END AS v FROM shops",
		"SELECT count(@(<arguments>)) FROM shops", "SELECT id, v FROM shops, @(<arguments>) v", "SELECT id, @(<constant>, <constant>) FROM shops"},
	"rowsCall": {"SELECT id, v FROM shops, @(<arguments>) r (v)", "SELECT id, v FROM shops LEFT JOIN @(<arguments>) r (v) ON true",
		"SELECT id, @(<arguments>) FROM shops", "SELECT * FROM @(<constant>, <constant>)", "SELECT id, (SELECT count(*) FROM @(<arguments>)) FROM shops",
		"SELECT id, ARRAY(SELECT @(<arguments>)) FROM shops", "SELECT id, (SELECT string_agg(v::text, ',') FROM @(<arguments>) r (v)) FROM shops",
		"SELECT id, (SELECT v FROM @(<arguments>) r (v) LIMIT 1) FROM shops", "SELECT v, row_number() OVER () FROM @(<constant>, <constant>) r (v)"},
}

var bodySymbol = regexp.MustCompile(`<\w+>`)

// bodyMaker generates one function, and a query that calls it.
type bodyMaker struct {
	*rand.Rand
	// `fixed` has the choices that take the place of the grammar's.
	fixed map[string][]string
}

func (m *bodyMaker) expand(text string) string {
	return bodySymbol.ReplaceAllStringFunc(text, func(symbol string) string {
		choices, isFixed := m.fixed[strings.Trim(symbol, "<>")]
		if !isFixed {
			choices = bodyGrammar[strings.Trim(symbol, "<>")]
		}
		return m.expand(choices[m.IntN(len(choices))])
	})
}

func (m *bodyMaker) function(name string) (definition, query string) {
	m.fixed = nil
	first, second, table := m.expand("<name>"), m.expand("<name>"), m.expand("<alias>")
	m.fixed = map[string][]string{
		"first": {first}, "second": {second}, "p": {first, first, "$1", "@." + first}, "q": {second, second, "$2"},
		"t": {table}, "u": {"h"}, "sales": {strings.TrimSuffix("sales "+table, " sales")}, "name": {first, second, "n"},
	}
	returns, call, statement := "<result>", "<valueCall>", "RETURN (<query>)"
	if m.IntN(2) == 0 {
		returns, call, statement = [...]string{"SETOF <result>", "TABLE (n <result>)"}[m.IntN(2)], "<rowsCall>", "RETURN QUERY SELECT v::bigint FROM (<query>) q (v)"
	}
	body := [...]string{"LANGUAGE sql AS $f$<query>$f$", "LANGUAGE sql AS $f$<query>$f$", "BEGIN ATOMIC <query>; END",
		"LANGUAGE plpgsql AS $f$BEGIN " + statement + "; END$f$", "LANGUAGE plpgsql AS $f$#variable_conflict use_column\nBEGIN " + statement + "; END$f$"}[m.IntN(5)]
	if strings.Contains(body, "RETURN QUERY") {
		m.fixed["result"] = []string{"bigint"}
	}
	named := strings.NewReplacer("@", name)
	return named.Replace(m.expand("CREATE FUNCTION @(<first> <type>, <second> <type><default>) RETURNS " + returns + " <option> " + body)), named.Replace(m.expand(call))
}

// Rules Q132 and Q176. A function is either left to the database, or gives what PostgreSQL gives.
func TestFunctions_GeneratedBodiesEqualPostgreSQL(t *testing.T) {
	d := startFunctions(t)
	m := &bodyMaker{Rand: rand.New(rand.NewPCG(*firstSeed, 176))}
	var inlined []*comparison
	for i := 0; i < *bodyCount; {
		definition, query := m.function(fmt.Sprint("g", i))
		if _, err := d.try(definition + ";" + query); err != nil { // PostgreSQL refuses either
			continue
		}
		i++
		c := &comparison{database: d, script: asView(query), queries: []string{query}}
		err := c.start(uint64(i))
		c.queries[0] = "/* " + definition + " */\n" + query
		if !errors.As(err, new(*refusal.Error)) {
			c.report("planning", err)
			inlined = append(inlined, c)
		}
	}
	for step, transaction := range append([]string{"SELECT"}, statements(t, "functions/changes.sql")...) {
		d.run(transaction)
		changes := d.changes()
		for _, c := range inlined {
			if c.job == nil {
				continue
			}
			if err := cmp.Or(c.feed(changes), c.check()); !errors.Is(err, errOnlyPostgresFails) { // the nodes may skip a part that fails
				c.report(fmt.Sprint("step ", step), err)
			}
		}
	}
	t.Logf("%d of %d functions are computed incrementally", len(inlined), *bodyCount)
	if len(inlined) < *bodyCount/5 {
		t.Error("want at least a fifth")
	}
}
