package sqlcheck

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Transaction returns statements to run as one transaction. They never fail, and their effect depends only on the rows of the tables.
func (g *Generator) Transaction() string {
	var statements []string
	for range 1 + g.random.IntN(7) {
		statements = append(statements, g.change(oneOf(g, g.tables...)))
	}
	return strings.Join(statements, ";\n")
}

func (g *Generator) change(t table) string {
	where := oneOf(g, "id = "+g.id(), "id = "+g.id(), "k = "+oneOf(g, integers.usual...), "id % 3 = 1", "k IS NULL", "id IS NULL OR id NOT BETWEEN 0 AND 8")
	switch n := g.random.IntN(100); {
	case g.appends:
		return g.insert(t, 1)
	case n < 35:
		return g.insert(t, 1+g.random.IntN(4))
	case n < 68:
		assignments := each(some(g, t.stored()[t.key:], 3), func(c column) string { return c.name + " = " + g.stored(c, false) })
		return fmt.Sprintf("UPDATE %s SET %s WHERE %s", t.name, list(assignments), where)
	case n < 82:
		return fmt.Sprintf("UPDATE %[1]s SET id = %[2]s WHERE id = %[3]s AND NOT EXISTS (SELECT FROM %[1]s WHERE id = %[2]s)", t.name, g.id(), g.id())
	case n < 97:
		return fmt.Sprintf("DELETE FROM %s WHERE %s", t.name, where)
	}
	return "TRUNCATE " + t.name + oneOf(g, "", ";\n"+g.insert(t, 5))
}

func (g *Generator) id() string { return strconv.Itoa(g.random.IntN(9)) }

func (t table) stored() []column {
	return slices.DeleteFunc(slices.Clone(t.columns), func(c column) bool { return c.generated != "" })
}

func (g *Generator) insert(t table, count int) string {
	var rows []string
	for len(rows) < count {
		var values []string
		for i, c := range t.stored() {
			values = append(values, g.stored(c, i < t.key))
		}
		rows = append(rows, slices.Repeat([]string{"(" + list(values) + ")"}, oneOf(g, 1, 1, 1, 2))...)
	}
	return fmt.Sprintf("INSERT INTO %s (%s) VALUES %s ON CONFLICT DO NOTHING", t.name, columnNames(t.stored()), list(rows))
}

// stored returns a value for a column. Long texts do not compress, and differ only at their end.
func (g *Generator) stored(c column, inKey bool) string {
	switch {
	case !c.notNull && g.chance(18):
		return "NULL"
	case c.declared.name == "text" && !inKey && g.chance(8):
		return "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 100) i) || " + oneOf(g, "'a'", "'b'")
	case len(c.declared.extremes) > 0 && g.chance(8):
		return quote(oneOf(g, c.declared.extremes...))
	case c.name == "id":
		return g.id()
	}
	return quote(oneOf(g, c.usual...))
}
