package plan_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/mutants"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

// cases returns the parts of a file in testdata.
func cases(t testing.TB, name, separator string) []string {
	text, err := os.ReadFile(filepath.Join("testdata", name))
	require.NoError(t, err)
	return strings.Split(strings.TrimSpace(string(text)), separator)
}

// Each case is a script with ^ at the position of the refusal, and then a comment with a part of the message or hint.
func TestCompile_Refuses(t *testing.T) {
	for _, line := range append(cases(t, "refusals.sql", "\n"), "SELECT 1 ^\x00 WHERE false -- zero bytes", "SELECT '^\xff' -- UTF-8") {
		marked, want, _ := strings.Cut(line, " -- ")
		_, err := compile(t, strings.Replace(marked, "^", "", 1))
		var r *refusal.Error
		if !errors.As(err, &r) {
			t.Errorf("%s: want a refusal, got %v", marked, err)
			continue
		}
		if at := r.Offset - len(declarations); at != strings.Index(marked, "^") || !strings.Contains(r.Message+" "+r.Hint, want) {
			t.Errorf("%s: got at %d: %s. %s", line, at, r.Message, r.Hint)
		}
	}
}

// chain repeats a format, which gets a number and the number before it.
func chain(format string, count int) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format, i+1, i)
	}
	return text.String()
}

func nested(before, inner, after string, depth int) string {
	return strings.Repeat(before, depth) + inner + strings.Repeat(after, depth)
}

func TestCompile_RefusesExcess(t *testing.T) {
	const view = "CREATE VIEW v0 AS SELECT id FROM orders;"
	const function = "CREATE FUNCTION f0(x int) RETURNS int RETURN x + x;"
	for name, script := range map[string]string{
		"size":             "SELECT 1" + strings.Repeat(" ", 1<<20),
		"parentheses":      "SELECT " + nested("(", "1", ")", 201),
		"brackets":         "SELECT ARRAY" + nested("[", "1", "]", 201),
		"case":             "SELECT " + nested("CASE WHEN o.end THEN ", "1", " END", 201),
		"prefixes":         "SELECT " + nested("NOT ", "true", "", 50_000),
		"betweens":         "SELECT " + nested("NOT 1 BETWEEN 1 AND ", "1", "", 5000),
		"sum":              "SELECT " + nested("", "1", "+1", 50_000),
		"sums of sums":     "SELECT " + nested("(", "id", strings.Repeat("+1", 90)+")", 90) + " FROM orders",
		"casts":            "SELECT " + nested("", "1", "::int", 5000),
		"unions":           nested("", "SELECT 1", " UNION SELECT 1", 5000),
		"joins":            "SELECT 1 FROM " + nested("orders JOIN ", "orders", " ON true", 5000),
		"product":          "SELECT 1 FROM orders" + chain(", orders o%[2]d", 5000),
		"substrings":       "SELECT " + nested("substring(", "'a'", ", 1)", 50),
		"double brackets":  nested("SELECT 1 FROM ((", "SELECT 1", ") a CROSS JOIN orders)", 50),
		"repeated operand": "SELECT " + nested("(", "id > 1", ") BETWEEN false AND true", 60) + " FROM orders",
		"doubling views":   view + chain("CREATE VIEW v%d AS TABLE v%[2]d UNION ALL TABLE v%[2]d;", 60) + "TABLE v60",
		"deep views":       view + chain("CREATE VIEW v%d AS TABLE v%d;", 2000) + "TABLE v2000",
		"doubling queries": view + chain("CREATE VIEW v%d AS SELECT (TABLE v%[2]d) + (SELECT max(id) FROM v%[2]d) AS id;", 60) + "TABLE v60",
		"doubling domains": view + chain("CREATE VIEW v%d AS SELECT DISTINCT (SELECT max(id) FROM v0 WHERE id < v.id) AS id FROM v%d v;", 60) + "TABLE v60",
		"doubling tests":   "SELECT " + nested("(", "(id > 1)", " <> ANY (SELECT cents > 1 FROM orders))", 40) + " FROM orders",
		"circular view":    "TABLE circle",
		"doubling columns": nested("SELECT *, * FROM (", "SELECT 1", ") x", 60),
		"doubling calls":   function + chain("CREATE FUNCTION f%d(x int) RETURNS int RETURN f%[2]d(1) - f%[2]d(1);", 60) + "SELECT 1",
		"doubling values":  function + "SELECT " + nested("f0(", "cents", ")", 60) + " FROM orders",
		"operators":        "SELECT 0" + chain(" UNION ALL (SELECT DISTINCT sum(id + %[2]d) FROM orders GROUP BY note LIMIT 2)", 170),
		"copied filter":    view + "SELECT 1 FROM (TABLE v0" + strings.Repeat(" UNION ALL TABLE v0", 150) + ") x WHERE id IN (0" + chain(",%[2]d", 20_000) + ")",
	} {
		t.Run(name, func(t *testing.T) {
			var r *refusal.Error
			if _, err := compile(t, script); !errors.As(err, &r) || r.Code != "54001" {
				t.Errorf("want a refusal as too complex, got %v", err)
			}
		})
	}
}

func TestCompile_AcceptsLargeScripts(t *testing.T) {
	for _, script := range []string{
		"SELECT " + nested("(", "1", ")", 200),
		"SELECT id FROM orders WHERE id IN (0" + chain(", -%[2]d", 10_000) + ")",
		"SELECT id FROM orders WHERE false" + chain(" OR id = %d AND cents = %d", 1000),
		"SELECT 0" + chain(", (SELECT max(id) FROM orders WHERE cents < o.cents + %[2]d)", 40) + " FROM orders o",
		"SELECT id FROM orders o WHERE true" + chain(" AND EXISTS (SELECT FROM orders WHERE customer = o.id AND cents < o.cents + %[2]d)", 10),
		"SELECT " + nested("(SELECT max(id) FROM orders WHERE cents = o.cents AND customer = ", "1", ")", 20) + " FROM orders o",
		"SELECT id FROM orders WHERE greatest(id" + chain(", id + %[2]d", 90) + ") > ANY ('{0" + chain(",%[2]d", 1000) + "}')",
		"VALUES (0, 0)" + chain(", (%d, %d)", 5000),
		"SELECT 1 FROM orders o0" + chain(" JOIN orders o%d ON o%[1]d.id = o%d.customer", 156),
		chain("CREATE MATERIALIZED VIEW m%d AS SELECT sum(cents) FROM orders JOIN customers c ON c.id = customer + %d;", 200),
		nested("SELECT id + id AS id FROM (", "TABLE orders", ") x WHERE id > 0", 60),
	} {
		mustCompile(t, script)
	}
}

func FuzzCompile(f *testing.F) {
	var seeds [][]byte
	for _, text := range slices.Concat(cases(f, "refusals.sql", "\n"), cases(f, "plans.txt", "\n\n")) {
		script, _, _ := strings.Cut(text, "--")
		seeds = append(seeds, []byte(strings.ReplaceAll(script, "^", "")))
	}
	mutants.Fuzz(f, seeds, 3000, func(t *testing.T, data []byte) {
		var r *refusal.Error
		if _, err := compile(t, string(data)); err != nil && (!errors.As(err, &r) || r.Offset > len(declarations)+len(data)) {
			t.Errorf("%q: want a plan or a refusal within the script, got %#v", data, err)
		}
	})
}
