package sqlcheck

import (
	"fmt"
	"slices"
	"strings"
)

// source is an item of FROM.
type source struct {
	text string
	// scope has the qualified columns, and star those of *.
	scope, star []term
	// where has conditions that belong in WHERE.
	where []string
	// key is the primary key of the first table, and dependent has that table's other columns.
	key, dependent []term
}

func (g *Generator) alias() string {
	g.aliases++
	return fmt.Sprint("r", g.aliases)
}

// aliased gives a table or a subquery an alias.
func (g *Generator) aliased(text string, columns []term) source {
	alias := g.alias()
	columns = each(columns, func(c term) term { return term{alias + "." + c.name, c.name, c.family} })
	return source{text: text + " " + alias, scope: columns, star: columns}
}

func (g *Generator) derived(q query) source { return g.aliased("("+q.text+")", q.columns) }

func named(all []term, name string) []term {
	return filter(all, func(t term) bool { return t.name == name })
}

// columns returns all ways to refer to a column of s.
func (s source) columns() []term {
	merged := filter(s.star, func(t term) bool { return t.text == t.name && len(named(s.star, t.name)) == 1 })
	return slices.Concat(s.scope, merged, merged, merged)
}

// from returns a whole FROM clause, which may be a list.
func (g *Generator) from(tables, depth int) source {
	if tables == 1 || g.chance(80) {
		return g.item(tables, depth)
	}
	var items []source
	var all source
	for range tables {
		item := g.item(1, depth)
		if len(items) > 0 && (len(items) > 1 || g.chance(90)) {
			all.where = append(all.where, g.equality(all.scope, item.scope, "="))
		}
		items = slices.Insert(items, g.random.IntN(len(items)+1), item)
		all.scope = append(all.scope, item.scope...)
	}
	all.text = list(each(items, func(s source) string { return s.text }))
	all.star = slices.Concat(each(items, func(s source) []term { return s.star })...)
	return all
}

func (g *Generator) item(tables, depth int) source {
	switch {
	case g.RowFunctions && g.chance(22):
		return g.expanded(g.item(tables, depth))
	case g.nests(10):
		return g.lateral(g.item(tables, 0))
	case depth > 0 && g.chance(35):
		return g.derived(g.query(tables, depth-1))
	case tables > 1:
		left := 1 + g.random.IntN(tables-1)
		return g.join(g.item(left, depth), g.item(tables-left, depth))
	case g.chance(4):
		return g.values()
	}
	t := oneOf(g, g.tables...)
	s := g.aliased(t.name, each(t.columns, func(c column) term { return term{name: c.name, family: c.family} }))
	s.key = s.scope[:t.key]
	s.dependent = s.scope[t.key:]
	return s
}

func (g *Generator) values() source {
	f := oneOf(g, families[1:len(families)-1]...)
	rows := []string{"(1, " + g.constant(f) + ")"}
	for range g.random.IntN(4) {
		rows = append(rows, "("+oneOf(g, "NULL", g.id(), g.constant(integers))+", "+oneOf(g, "NULL", g.constant(f))+")")
	}
	s := g.aliased("(VALUES "+list(rows)+")", []term{{name: "k", family: integers}, {name: f.column, family: f}})
	s.text += " (k, " + f.column + ")"
	return s
}

// equality compares the two sides of a join, most often by integers.
func (g *Generator) equality(left, right []term, operator string) string {
	f := integers
	shared := filter(left, func(t term) bool { return t.comparable && len(ofFamily(right, t.family)) > 0 })
	if len(shared) > 0 && (g.chance(40) || len(ofFamily(shared, f)) == 0) {
		f = oneOf(g, shared...).family
	}
	other := f
	if f == decimals && g.chance(20) {
		other = integers
	}
	if g.chance(50) {
		left, right = right, left
	}
	return g.expression(left, f, 1).text + " " + operator + " " + g.expression(right, other, 1).text
}

func (g *Generator) join(left, right source) source {
	s := source{scope: slices.Concat(left.scope, right.scope), star: slices.Concat(left.star, right.star), key: left.key, dependent: left.dependent}
	kind := oneOf(g, "JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN")
	common := filter(left.star, func(t term) bool { return len(named(right.star, t.name)) > 0 })
	usable := filter(common, func(t term) bool { return t.comparable && len(named(s.star, t.name)) == 2 })
	var tail string
	switch n := g.random.IntN(100); {
	case n < 15 && len(usable) == len(common) && len(common) < 4:
		kind = "NATURAL " + kind
		s.merge(common)
	case n < 25 && len(usable) > 0:
		tail = " USING (" + s.merge(some(g, usable, oneOf(g, 1, 1, 2))) + ")"
	case n > 97:
		kind = "CROSS JOIN"
	case kind == "FULL JOIN":
		tail = " ON " + g.fullCondition(left.scope, right.scope)
	default:
		equal := g.equality(left.scope, right.scope, oneOf(g, "=", "=", "=", "=", "IS NOT DISTINCT FROM"))
		tail = " ON " + g.expand(oneOf(g, equal, equal, equal, equal+" AND @?", equal+" AND @?", equal+" AND @? OR @? AND "+equal,
			equal+" AND "+g.equality(left.scope, right.scope, "="), "@k < @k"), s.scope, 1)
	}
	s.text = "(" + left.text + " " + kind + " " + right.text + tail + ")"
	return s
}

// fullCondition returns a condition with an equality of columns, without which PostgreSQL cannot run a full join.
func (g *Generator) fullCondition(left, right []term) string {
	shared := filter(left, func(t term) bool { return t.comparable && len(ofFamily(right, t.family)) > 0 })
	if len(shared) == 0 {
		return oneOf(g, "true", "false")
	}
	t := oneOf(g, shared...)
	equal := t.text + " = " + oneOf(g, ofFamily(right, t.family)...).text
	rest := g.expand(oneOf(g, "", " AND @?"), slices.Concat(left, right), 1)
	if t.column == "d" { // a date and a timestamp need a merge join, which takes no other condition
		return equal
	}
	return equal + rest
}

// merge merges the columns of USING, and returns their names.
func (s *source) merge(columns []term) string {
	merged := each(columns, func(t term) term { return term{t.name, t.name, t.family} })
	s.star = slices.Concat(merged, filter(s.star, func(t term) bool { return len(named(merged, t.name)) == 0 }))
	return list(textsOf(merged))
}

// body returns the clauses FROM and WHERE.
func (g *Generator) body(s source) string {
	where := slices.Concat(s.where, g.correlations(s.scope))
	if g.chance(45) {
		where = append(slices.Clip(where), g.condition(s.columns(), 2))
	}
	if len(where) == 0 {
		return " FROM " + s.text
	}
	return " FROM " + s.text + " WHERE " + strings.Join(where, " AND ")
}
