package sqlcheck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// term is an expression. If it is a column, it has a name.
type term struct {
	text, name string
	*family
}

func textsOf(all []term) []string { return each(all, func(t term) string { return t.text }) }

func filter(all []term, f func(term) bool) []term {
	return slices.DeleteFunc(slices.Clone(all), func(t term) bool { return !f(t) })
}

func ofFamily(all []term, f *family) []term {
	return filter(all, func(t term) bool { return t.family == f })
}

func anything(term) bool       { return true }
func isComparable(t term) bool { return t.comparable }
func isOrdered(t term) bool    { return t.ordered }

// In a template, @k stands for an expression of the family whose column is k, and @? for a condition. Some of these templates could fail,
// but none does for the generated values.
var templates = map[string][]string{
	"k": {"(@k % 3)", "(@k % 5 + 1)", "(@k / 2)", "length(@s)", "abs(@k % 4)", "(12 / nullif(@k, 0))", "(@b)::integer", "((@a)[1])", "cardinality(@l)"},
	"n": {"(@n + @k)", "(@n * 2)", "(@n - @n)", "round(@n, 1)", "(@k)::numeric", "(@n / 4)"},
	"s": {"upper(@s)", "(@s || @s)", "left(@s, 1)", "(@k)::text", "(@n)::text", "(@j ->> 'a')", "(@c)::text", "(@s)::varchar(1)", "(@e)::text",
		"array_to_string(@a, '-')", "((@l)[2])", "ROW(@k, @l)::text", "json_build_object('a', @a, 'b', ROW(@s))::text"},
	"b": {"@?", "@?", "(@k = ANY ((@a)::integer[]))", "(@s <> ALL ((@l)::text[]))", "(@a && @a)", "(@l @> @l)"},
	"f": {"(- @f)", "(@k)::float8"},
	"d": {"(@d)::date", "date_trunc('month', @d)", "(@d + interval '1 day')"},
	"a": {"ARRAY[(@k % 3)::integer, 2]", "((@a)[2:])", "array_replace(@a, 1, NULL)"},
	"l": {"(ARRAY[@s]::text[] || 'b'::text)", "string_to_array(@s, 'b')", "(@a)::text[]"},
	"j": {"(@j -> 'a')"},
}

var placeholder = regexp.MustCompile(`@[a-z?]`)

func (g *Generator) expand(template string, scope []term, depth int) string {
	return placeholder.ReplaceAllStringFunc(template, func(p string) string {
		if p == "@?" {
			return g.condition(scope, depth)
		}
		return g.expression(scope, familyOf(p[1:]), depth).text
	})
}

func (g *Generator) constant(f *family) string {
	return quote(oneOf(g, f.usual...)) + "::" + oneOf(g, f.types...).name
}

func (g *Generator) expression(scope []term, f *family, depth int) term {
	columns := ofFamily(scope, f)
	switch {
	case !f.comparable:
	case g.Clock && depth > 0 && clockValues[f.column] != nil && g.chance(8):
		return term{text: g.expand(oneOf(g, clockValues[f.column]...), scope, 0), family: f}
	case g.Delegated && depth > 0 && delegatedValues[f.column] != nil && g.chance(8):
		return term{text: g.expand(oneOf(g, delegatedValues[f.column]...), scope, 0), family: f}
	case depth > 0 && f.ordered && g.nests(10):
		return g.scalar(scope, f)
	case depth > 0 && g.chance(30):
		self := "@" + f.column
		general := []string{"coalesce(" + self + ", " + self + ")", "CASE WHEN @? THEN " + self + oneOf(g, "", " ELSE "+self) + " END"}
		return term{text: g.expand(oneOf(g, append(general, templates[f.column]...)...), scope, depth-1), family: f}
	case len(columns) == 0 || g.chance(5):
		return term{text: g.constant(f), family: f}
	}
	return oneOf(g, columns...)
}

// term returns an expression of a family that the scope has, and that `suits` accepts.
func (g *Generator) term(scope []term, suits func(term) bool, depth int) term {
	f := integers
	if candidates := filter(scope, suits); len(candidates) > 0 {
		f = oneOf(g, candidates...).family
	}
	return g.expression(scope, f, depth)
}

func (g *Generator) terms(scope []term, suits func(term) bool, most int) (all []term) {
	for range 1 + g.random.IntN(most) {
		all = append(all, g.term(scope, suits, 2))
	}
	return all
}

// condition returns a condition in parentheses. At depth 0 it does not tell equal values apart.
func (g *Generator) condition(scope []term, depth int) string {
	if depth > 0 && g.nests(35) {
		return g.quantified(scope)
	}
	if depth > 0 && g.chance(35) {
		common := g.condition(scope, 0)
		return g.expand(oneOf(g, "(@? AND @?)", "(@? OR @?)", "(@? OR @?)", "(NOT @?)", "(@? IS NOT TRUE)", "(@s LIKE 'a%')",
			"("+common+" AND @? OR @? AND "+common+")", "("+common+" AND @? OR "+common+oneOf(g, ")", " OR @?)")), scope, depth-1)
	}
	t := g.term(scope, isComparable, depth)
	operators := []string{"=", "<>", "<>", "IS DISTINCT FROM", "IS NOT DISTINCT FROM"}
	if t.ordered {
		operators = append(operators, "<", "<=", ">", ">=")
	}
	switch n := g.random.IntN(10); {
	case n < 2:
		return "(" + t.text + oneOf(g, " IS NULL)", " IS NOT NULL)", " IS NOT NULL)")
	case n < 3:
		return fmt.Sprintf("(%s %s (%s, %s))", t.text, oneOf(g, "IN", "NOT IN"), quote(oneOf(g, t.usual...)), quote(oneOf(g, t.usual...)))
	case n < 5:
		return fmt.Sprintf("(%s %s %s)", t.text, oneOf(g, operators...), g.expression(scope, t.family, depth).text)
	}
	return fmt.Sprintf("(%s %s %s)", t.text, oneOf(g, operators...), g.constant(t.family))
}

// aggregates has calls with the families of their results. Floating sums add only small integers, so they are exact.
var aggregates = [][2]string{
	{"sum(@k % 100)", "n"}, {"sum(@k)", "n"}, {"sum(@n)", "n"}, {"avg(@k)", "n"}, {"avg(@n)", "n"}, {"sum(DISTINCT @k)", "n"}, {"avg(DISTINCT @k)", "n"},
	{"sum((@k % 9)::float8)", "f"}, {"avg((@k % 9)::real)", "f"}, {"sum(@i)", "i"}, {"bool_and(@b)", "b"}, {"bool_or(@?)", "b"},
	{"var_pop(@n)", "n"}, {"variance(@k)", "n"}, {"stddev(@n)", "n"}, {"stddev_pop(DISTINCT @k)", "n"},
	{"bit_and(@k)", "n"}, {"bit_or(@k)", "n"}, {"bit_xor(@k)", "n"}, {"bit_xor(DISTINCT @k)", "n"},
}

// aggregate returns a call of an aggregate, whose text does not depend on the order of the rows.
func (g *Generator) aggregate(scope []term) term {
	outer := g.outer // an aggregate of only outer columns would belong to the outer query
	g.outer = nil
	defer func() { g.outer = outer }()
	only := ""
	if g.chance(20) {
		only = " FILTER (WHERE " + g.condition(scope, 1) + ")"
	}
	if g.Windows && g.chance(40) {
		return g.collection(scope, only)
	}
	switch n := g.random.IntN(10); {
	case n < 3:
		argument := oneOf(g, "*", g.term(scope, anything, 1).text, "DISTINCT "+g.term(scope, isComparable, 1).text, g.expand("DISTINCT (@k, @n)", scope, 0))
		return term{text: "count(" + argument + ")" + only, family: integers}
	case n < 6:
		t := g.term(scope, func(t term) bool { return strings.Contains("knsfcdhieal", t.column) }, 1)
		return settled(term{text: oneOf(g, "min(", "max(") + t.text + ")" + only, family: t.family})
	}
	call := oneOf(g, aggregates...)
	t := term{text: g.expand(call[0], scope, 1) + only, family: familyOf(call[1])}
	if t.family == decimals {
		t.text = "(" + t.text + ")::numeric"
	}
	return t
}

// settled returns an expression that has the same text for all values that equal t.
func settled(t term) term {
	if t.settle == "" {
		return t
	}
	return term{text: fmt.Sprintf(t.settle, t.text), family: t.family}
}
