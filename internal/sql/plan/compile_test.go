package plan_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var update = flag.Bool("update", false, "write the current plans and trees to testdata")

// golden compares the result of f for each case of a file with the text after the case.
func golden(t *testing.T, name string, f func(string) string) {
	const rule = "\n----\n"
	var all []string
	for _, text := range cases(t, name, "\n\n") {
		script, want, _ := strings.Cut(text, rule)
		got := f(script)
		if got != want+"\n" && !*update {
			t.Errorf("%s\ngives\n%s\nwant\n%s", script, got, want)
		}
		all = append(all, script+rule+got)
	}
	if *update {
		require.NoError(t, os.WriteFile(filepath.Join("testdata", name), []byte(strings.Join(all, "\n")), 0o644))
	}
}

func TestCompile_Plans(t *testing.T) {
	golden(t, "plans.txt", func(script string) string {
		if !strings.HasPrefix(script, "/* ") {
			t.Errorf("%s\nmust begin with a /* comment */ that says what its plan protects", script)
		}
		p := mustCompile(t, script).Plan
		if !proto.Equal(p, mustCompile(t, script).Plan) {
			t.Errorf("%s\nhas another plan the second time", script)
		}
		return plan.Explain(p) + connectors(p)
	})
}

// connectors shows the connectors that have more than a URL.
func connectors(p *planv1.Plan) (text string) {
	for _, op := range p.Operators {
		if c := cmp.Or(op.GetSource().GetConnector(), op.GetGate().GetConnector()); len(c.GetProperties()) > 1 {
			text += fmt.Sprintln(op.Uid, cmp.Or(op.GetSource().GetEncoding(), op.GetGate().GetEncoding()), c.Topics, c.Properties)
		}
	}
	return text
}

func TestCompile_ChoosesKeys(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT note, id FROM orders":                                         "natural [1]",
		"SELECT note FROM orders":                                             "none []",
		"SELECT code FROM countries":                                          "natural [0]",
		"SELECT a.code, b.code AS other FROM countries a, countries b":        "hashed [0 1]",
		"SELECT count(*) FROM orders":                                         "hashed []",
		"SELECT customer, count(*) FROM orders GROUP BY 1":                    "natural [0]",
		"SELECT DISTINCT cents FROM orders":                                   "hashed [0]",
		"SELECT DISTINCT cents FROM orders WHERE cents > 0":                   "natural [0]",
		"SELECT DISTINCT country FROM customers":                              "hashed [0]",
		"SELECT DISTINCT country::varchar(2) FROM customers":                  "natural [0]",
		"SELECT DISTINCT country::varchar(700) FROM customers":                "hashed [0]",
		"SELECT DISTINCT ON (customer) note, customer FROM orders":            "natural [1]",
		"SELECT id, name FROM customers GROUP BY id":                          "natural [0]",
		"SELECT c.id FROM customers c JOIN totals t USING (id)":               "natural [0]",
		"SELECT o.id FROM orders o LEFT JOIN customers c ON c.id = customer":  "natural [0]",
		"SELECT o.id FROM orders o RIGHT JOIN customers c ON c.id = customer": "none []",
		"SELECT c.id FROM orders o JOIN customers c ON c.id = customer":       "none []",
		"SELECT id FROM orders UNION ALL SELECT id FROM customers":            "none []",
		"SELECT id FROM orders EXCEPT SELECT id FROM customers":               "natural [0]",

		"SELECT id, (SELECT note FROM orders WHERE customer = c.id) FROM customers c":                         "natural [0]",
		"SELECT id, id NOT IN (SELECT cents FROM orders WHERE id < c.id) FROM customers c":                    "natural [0]",
		"SELECT id FROM customers WHERE EXISTS (TABLE orders)":                                                "natural [0]",
		"SELECT id FROM customers c WHERE NOT EXISTS (SELECT FROM orders WHERE customer > c.id)":              "natural [0]",
		"SELECT id, note FROM customers c, LATERAL (SELECT note FROM orders WHERE customer = c.id LIMIT 1) x": "natural [0]",
		"SELECT id, note FROM customers c, LATERAL (SELECT note FROM orders WHERE customer = c.id LIMIT 2) x": "none []",
	} {
		operators := mustCompile(t, "CREATE MATERIALIZED VIEW v AS "+query).Plan.Operators
		r := operators[len(operators)-1].GetGate().Results[0]
		kinds := map[[2]bool]string{{true, false}: "natural ", {true, true}: "hashed ", {false, true}: "none "}
		if got := fmt.Sprint(kinds[[2]bool{r.Unique, r.Surrogate}], r.Key); got != want {
			t.Errorf("%s: the key is %s, want %s", query, got, want)
		}
	}
}

func TestCompile_Settings(t *testing.T) {
	s := mustCompile(t, `SET TIME ZONE 'Asia/Tokyo'; SET "parallelism.default" = 3; SET "a-b" TO 'c'; EXPLAIN SELECT 1`)
	want := map[string]string{"parallelism.default": "3", "a-b": "c"}
	if !maps.Equal(s.Settings, want) || s.Plan.Session.TimeZone != "Asia/Tokyo" || !s.Explain || !s.Bounded {
		t.Errorf("got %+v, want a bounded EXPLAIN in Tokyo with the settings %v", s, want)
	}
}

func TestCompile_GivesFilesOnlyNamedZones(t *testing.T) {
	for zone, want := range map[string]string{"Asia/Tokyo": "Asia/Tokyo", "UTC+3": "", "+05:30": ""} {
		s := mustCompile(t, "SET TIME ZONE '"+zone+"'; SELECT day FROM read_csv('a')")
		if got := s.Plan.Operators[0].GetSource().Connector.Properties["time-zone"]; got != want {
			t.Errorf("in the zone %s, files have the time-zone %q, want %q", zone, got, want)
		}
	}
}

func TestCompile_Drop(t *testing.T) {
	s := mustCompile(t, "DROP MATERIALIZED VIEW IF EXISTS second, nothing, public.second")
	if want := []plan.Drop{{Schema: "public", Name: "second", Job: "revenue"}}; !slices.Equal(s.Drop, want) || s.Plan != nil || len(s.Warnings) != 1 {
		t.Errorf("got %+v, want only %v and a warning", s, want)
	}
}

func TestCompile_MarksRelations(t *testing.T) {
	s := mustCompile(t, "ALTER FOREIGN TABLE log OPTIONS (emit 'inserts'); SELECT months FROM people, log")
	relations := s.Plan.Operators[0].GetSource().Relations
	if !maps.Equal(relations[0].Generated, map[string]string{"months": "(age * 12)"}) || relations[0].InsertsOnly || !relations[1].InsertsOnly {
		t.Errorf("got %v, want the generated column months, and only inserts for log", relations)
	}
}

func TestOutline_NamesTheJob(t *testing.T) {
	for script, want := range map[string]string{
		"CREATE VIEW v AS SELECT 1; TABLE v":               " true",
		"INSERT INTO s.a SELECT 1; INSERT INTO b SELECT 1": "a false",
		"EXPLAIN CREATE MATERIALIZED VIEW v AS SELECT 1":   "v true",
		"DROP MATERIALIZED VIEW s.v":                       "v false",
		"CREATE MATERIALIZED VIEW umsätze AS SELECT 1":     "ums_tze-3109caa9 false",
	} {
		if name, selects, err := plan.Outline(script); fmt.Sprint(name, " ", selects) != want || err != nil {
			t.Errorf("%s: got %q, %v, %v, want %q", script, name, selects, err, want)
		}
	}
}
