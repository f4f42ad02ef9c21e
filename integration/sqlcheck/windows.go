package sqlcheck

import (
	"slices"
	"strings"
)

// isPlain reports whether a term can be ordered, and its equal values have one text.
func isPlain(t term) bool { return t.ordered && t.settle == "" }

// collection returns a call of an aggregate that depends on order, with an order that leaves no choice.
func (g *Generator) collection(scope []term, only string) term {
	t := g.term(scope, isPlain, 1)
	text := "(" + t.text + ")::text"
	order := g.orderBy(textsOf(g.terms(scope, isOrdered, 2)), []string{text})
	within := " WITHIN GROUP (" + g.orderBy([]string{t.text}) + ")"
	fraction := oneOf(g, "(0)", "(0.3)", "(0.5)", "(1)")
	call := oneOf(g,
		term{text: "string_agg(" + text + oneOf(g, ", ','", ", NULL", ", "+text) + order + ")", family: texts},
		term{text: "string_agg(DISTINCT " + text + ", '-'" + oneOf(g, "", " ORDER BY "+text+" DESC") + ")", family: texts},
		term{text: "jsonb_agg(" + oneOf(g, t.text+order, "DISTINCT "+t.text, "jsonb_build_object('a', "+t.text+")"+order) + ")", family: familyOf("j")},
		term{text: "jsonb_object_agg(coalesce(" + g.expand("@s", scope, 0) + ", 'a'), " + t.text + order + ")", family: familyOf("j")},
		term{text: "array_agg(" + oneOf(g, text+order, "DISTINCT "+text) + ")", family: familyOf("l")},
		term{text: oneOf(g, "mode()", "percentile_disc"+fraction) + within, family: t.family},
		term{text: "percentile_cont" + fraction + " WITHIN GROUP (" + g.orderBy([]string{g.expand("@k", scope, 0)}) + ")", family: reals},
	)
	call.text += only
	return call
}

// windowed returns a query with window functions. At most one window tells ties apart, and its ties are identical rows.
func (g *Generator) windowed(s source) query {
	in := g.derived(selecting("SELECT", each(g.terms(s.columns(), isOrdered, 4), settled), g.body(s)))
	outputs := slices.Clone(in.scope)
	for range 1 + g.random.IntN(3) {
		outputs = append(outputs, oneOf(g, g.overPeers, g.overRows)(in.scope))
	}
	tail := " FROM " + in.text
	if g.chance(15) {
		tail += " GROUP BY " + list(textsOf(in.scope))
		outputs = append(outputs, term{text: "max(count(*)) OVER w", family: integers})
	}
	return selecting("SELECT", outputs, tail+" WINDOW w AS ("+g.partitionBy(in.scope)+g.orderBy(textsOf(in.scope))+")")
}

func (g *Generator) partitionBy(scope []term) string {
	return oneOf(g, "", "PARTITION BY "+g.term(scope, isComparable, 1).text)
}

// frame returns a frame with some of the given offsets.
func (g *Generator) frame(unit string, offsets ...string) string {
	bound := func(i int) string {
		return []string{"UNBOUNDED PRECEDING", oneOf(g, offsets...) + " PRECEDING", "CURRENT ROW", oneOf(g, offsets...) + " FOLLOWING", "UNBOUNDED FOLLOWING"}[i]
	}
	start := oneOf(g, 0, 1, 1, 2, 3)
	end := max(start, 1+g.random.IntN(4))
	return " " + unit + " BETWEEN " + bound(start) + " AND " + bound(end) + oneOf(g, "", "", "", " EXCLUDE CURRENT ROW", " EXCLUDE GROUP", " EXCLUDE TIES")
}

var rangeOffsets = map[string][]string{
	"k": {"0", "1", "2", "2147483647"}, "n": {"0", "1.5"}, "f": {"1", "0.9"},
	"d": {"'1 day'", "'25 years'"}, "h": {"'12 hours'", "'1 s'"}, "i": {"'7 min'", "'1 day'"},
}

// overPeers returns a call that does not depend on the order of ties.
func (g *Generator) overPeers(scope []term) term {
	key := oneOf(g, scope...)
	frame := oneOf(g, "", g.frame("GROUPS", "0", "1", "2"))
	if offsets := rangeOffsets[key.column]; offsets != nil && g.chance(60) {
		frame = g.frame("RANGE", offsets...)
	}
	over := " OVER (" + g.partitionBy(scope) + g.orderBy([]string{key.text}) + frame + ")"
	if g.chance(70) {
		return g.aggregateOver(scope, over)
	}
	return oneOf(g, term{text: oneOf(g, "rank()", "dense_rank()") + over, family: integers},
		term{text: oneOf(g, "percent_rank()", "cume_dist()") + over, family: reals})
}

func (g *Generator) aggregateOver(scope []term, over string) term {
	call := oneOf(g, append([][2]string{{"count(*)", "k"}, {"min(@k)", "k"}, {"max(@k)", "k"}, {"max(@s)", "s"}, {"min(@d)", "d"}}, oneOf(g, nil, aggregates)...)...)
	text := g.expand(strings.Replace(call[0], "DISTINCT ", "", 1)+oneOf(g, "", "", " FILTER (WHERE @?)"), scope, 0) + over
	if call[1] == "n" {
		text = "(" + text + ")::numeric"
	}
	return term{text: text, family: familyOf(call[1])}
}

// overRows returns a call over the window w.
func (g *Generator) overRows(scope []term) term {
	over := " OVER " + oneOf(g, "w", "(w"+g.frame("ROWS", "0", "1", "3")+")", "(w"+g.frame(oneOf(g, "ROWS", "GROUPS"), "1", "2")+")")
	t := oneOf(g, scope...)
	pick := oneOf(g, "lag(#)", "lead(#)", "lag(#, 2, @"+t.column+")", "lead(#, (@k % 3)::int)", "first_value(#)", "last_value(#)", "nth_value(#, 2)")
	picked := term{text: g.expand(strings.Replace(pick, "#", t.text, 1), slices.Concat(scope, g.outer), 0) + over, family: t.family}
	return oneOf(g, picked, picked, g.aggregateOver(scope, over), term{text: oneOf(g, "row_number()", "ntile(3)", "ntile(5)") + over, family: integers},
		term{text: oneOf(g, "string_agg("+t.text+"::text, ',')"+over, "(jsonb_agg("+t.text+")"+over+")::text"), family: texts})
}
