package sqlcheck

import (
	"fmt"
	"slices"
)

// rowCalls has calls that return a few rows, with the families of their results.
var rowCalls = [][2]string{
	{"generate_series(0, @k % 4)", "k"}, {"generate_series(@k % 5, @k % 2, -2)", "k"}, {"generate_series(0.5, @k % 3, 0.50)", "n"},
	{"string_to_table(left(@s, 4), left(@s, 1), 'b')", "s"}, {"regexp_split_to_table(left(@s, 3) || ' 1', '[b ]')", "s"},
	{"unnest(ARRAY[@n, @n])", "n"}, {"unnest(string_to_array(left(@s, 3), NULL))", "s"},
	{"jsonb_array_elements_text(jsonb_build_array(@k, @s))", "s"}, {"jsonb_array_elements(jsonb_build_array(@j, @k))", "j"},
}

func (g *Generator) rowCall(scope []term) term {
	call := oneOf(g, rowCalls...)
	return term{text: g.expand(call[0], scope, 1), family: familyOf(call[1])}
}

// expanded adds the rows of a function to an item of FROM, or selects them from that item.
func (g *Generator) expanded(left source) source {
	call := g.rowCall(slices.Concat(left.scope, g.outer))
	if g.chance(30) {
		q := selecting("SELECT", append(g.terms(left.scope, anything, 3), call, g.rowCall(left.scope)), g.body(left))
		return g.derived(q)
	}
	right := g.aliased(call.text+" WITH ORDINALITY", []term{{name: call.column, family: call.family}, {name: "id", family: integers}})
	s := source{scope: slices.Concat(left.scope, right.scope), star: slices.Concat(left.star, right.star)}
	s.text = fmt.Sprintf("(%s %s LATERAL %s (%s, id) ON %s)", left.text, oneOf(g, "JOIN", "LEFT JOIN"), right.text, call.column,
		oneOf(g, "true", g.condition(s.scope, 0)))
	return s
}

// clockValues has values of the clock for some families.
var clockValues = map[string][]string{
	"k": {"(extract(dow FROM now())::integer % 4)", "(current_date - date '2024-02-27')"},
	"s": {"to_char(now(), 'FMDD')"},
	"b": {"(@d < now())", "(@d >= current_date)"},
	"d": {"current_date", "date_trunc('month', now())"},
}
