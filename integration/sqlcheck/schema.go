// Package sqlcheck generates schemas, queries and transactions as SQL text, so that tests can compare Holdfast with PostgreSQL. It
// shares no code with the engine. No query leaves a choice open, so the rows of both systems must have the same text.
package sqlcheck

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Generator generates queries and transactions for one schema. The same seed and calls give the same text.
type Generator struct {
	// MayFail lets some queries have an expression that fails for some rows.
	MayFail bool
	// Subqueries lets queries have subqueries in expressions, and LATERAL.
	Subqueries bool
	// Windows lets queries have all window functions, and the aggregates that depend on order.
	Windows bool
	// RowFunctions lets queries call functions that return rows, and Clock lets them read now() and current_date.
	RowFunctions, Clock bool
	// Delegated lets queries have expressions that only the database can compute. Set it before calling Schema.
	Delegated bool

	random  *rand.Rand
	tables  []table
	aliases int
	appends bool
	// subqueries is the number of subqueries that the query may still get, and outer has the columns of the queries around this one.
	subqueries int
	outer      []term
}

type table struct {
	name    string
	columns []column
	// key is the number of leading columns that form the primary key.
	key int
}

type column struct {
	name string
	*family
	// declared is the column's type, with one of the family's samples.
	declared sample
	notNull  bool
	// generated is the expression of a generated column.
	generated string
}

// New returns a generator with four random tables.
func New(seed uint64) *Generator {
	g := &Generator{random: rand.New(rand.NewPCG(seed, 0))}
	for i := range 4 {
		g.tables = append(g.tables, g.newTable(fmt.Sprint("t", i+1)))
	}
	return g
}

// NewAppending is like New, but the tables have no keys and only get inserts, as topics and files do.
func NewAppending(seed uint64) *Generator {
	g := New(seed)
	g.appends = true
	for i := range g.tables {
		g.tables[i].key = 0
	}
	return g
}

func (g *Generator) chance(percent int) bool { return g.random.IntN(100) < percent }

func oneOf[T any](g *Generator, all ...T) T { return all[g.random.IntN(len(all))] }

// some returns between one and `most` of the elements, in a random order.
func some[T any](g *Generator, all []T, most int) (chosen []T) {
	for _, i := range g.random.Perm(len(all))[:1+g.random.IntN(min(most, len(all)))] {
		chosen = append(chosen, all[i])
	}
	return chosen
}

func (g *Generator) newTable(name string) table {
	t := table{name: name, key: oneOf(g, 0, 1, 1, 2)}
	t.columns = []column{{name: "id", family: integers, declared: oneOf(g, integers.types...), notNull: t.key > 0}}
	chosen := append(some(g, families[3:], 5), families[:3]...)
	first := slices.Index(chosen, oneOf(g, families[:3]...))
	chosen[0], chosen[first] = chosen[first], chosen[0]
	for i, f := range chosen {
		t.columns = append(t.columns, column{name: f.column, family: f, declared: oneOf(g, f.types...), notNull: i+1 < t.key || g.chance(20)})
	}
	if g.chance(25) {
		t.columns = append(t.columns, column{name: "g", family: integers, declared: integers.types[0], generated: "k % 3 + 1"})
	}
	return t
}

// Tables returns the names of the tables.
func (g *Generator) Tables() []string { return each(g.tables, func(t table) string { return t.name }) }

func each[A, B any](all []A, f func(A) B) (results []B) {
	for _, a := range all {
		results = append(results, f(a))
	}
	return results
}

func list(words []string) string { return strings.Join(words, ", ") }

func columnNames(columns []column) string {
	return list(each(columns, func(c column) string { return c.name }))
}

// Schema returns the statements that create and fill the tables.
func (g *Generator) Schema() string {
	statements := []string{"CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy')"}
	rows := 7
	if g.appends {
		rows = 2
	}
	for _, t := range g.tables {
		elements := each(t.columns, column.definition)
		identity := "FULL"
		if t.key > 0 {
			elements = append(elements, "PRIMARY KEY ("+columnNames(t.columns[:t.key])+")")
			identity = "DEFAULT"
		}
		statements = append(statements, fmt.Sprintf("CREATE TABLE %s (%s)", t.name, list(elements)),
			fmt.Sprintf("ALTER TABLE %s REPLICA IDENTITY %s", t.name, identity), g.insert(t, rows))
	}
	if g.Delegated {
		statements = append(statements, functions)
	}
	return strings.Join(statements, ";\n")
}

func (c column) definition() string {
	text := c.name + " " + c.declared.name
	if c.notNull {
		text += " NOT NULL"
	}
	if c.generated != "" {
		text += " GENERATED ALWAYS AS (" + c.generated + ") STORED"
	}
	return text
}
