// Package rowstest gives tests the golden rows, and readers and writers that share no code with Holdfast: pyarrow, DuckDB, fastavro
// and Confluent's serializers. scripts/formats-python.sh installs these tools on first use.
package rowstest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func output(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd.Path, err, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func inModule(t testing.TB, path string) string {
	return filepath.Join(filepath.Dir(output(t, exec.Command("go", "env", "GOMOD"))), path)
}

// Python runs a script, given as text or as the path of a .py file, and returns the lines that the script prints. The script can
// import rowstest.py.
func Python(t testing.TB, script string, args ...string) []string {
	t.Helper()
	args = slices.Concat([]string{script}, args)
	if !strings.HasSuffix(script, ".py") {
		args = slices.Insert(args, 0, "-c")
	}
	cmd := exec.CommandContext(t.Context(), output(t, exec.Command(inModule(t, "scripts/formats-python.sh"))), args...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+inModule(t, "internal/rows/rowstest"), "PYTHONUTF8=1", "TZ=UTC", "no_proxy=127.0.0.1")
	return strings.FieldsFunc(output(t, cmd), func(r rune) bool { return r == '\n' })
}

// Arrow returns the rows of a Parquet file, or of a directory with Hive partitions, as pyarrow reads them.
func Arrow(t testing.TB, path string) []string {
	t.Helper()
	return Python(t, `import sys, rowstest, pyarrow.parquet as pq
rowstest.show(pq.read_table(sys.argv[1], page_checksum_verification=True).to_pylist(maps_as_pydicts="strict"))`, path)
}

// DuckDB returns the rows of a query, such as "from read_csv(?)".
func DuckDB(t testing.TB, query string, parameters ...string) []string {
	t.Helper()
	return Python(t, `import sys, rowstest, duckdb
result = duckdb.connect(config={"autoinstall_known_extensions": False}).execute("SET enable_progress_bar = false").execute(sys.argv[1], sys.argv[2:])
names = [column[0] for column in result.description]
rowstest.show(dict(zip(names, row)) for row in result.fetchall())`, append([]string{query}, parameters...)...)
}

// goldenBytes matches the column of bytes in a golden row, up to the first character of its base64.
var goldenBytes = regexp.MustCompile(`"data": "[^"]`)

// Golden returns the columns and rows of clients/conformance/rows.json. Bytes are marked, as a client marks them for a sink.
func Golden(t testing.TB) (columns string, rows []string) {
	text, err := os.ReadFile(inModule(t, "clients/conformance/rows.json"))
	require.NoError(t, err)
	var golden struct {
		Columns []struct{ Name, Type string }
		Rows    []json.RawMessage
	}
	require.NoError(t, json.Unmarshal(text, &golden))
	for _, c := range golden.Columns {
		columns += ", " + c.Name + " " + c.Type
	}
	for _, row := range golden.Rows {
		rows = append(rows, goldenBytes.ReplaceAllStringFunc(string(row), func(start string) string {
			return fmt.Sprintf(`%s\u%04x`, start[:len(start)-1], start[len(start)-1])
		}))
	}
	return columns[2:], rows
}

// PublicFiles returns the files that match a pattern below HOLDFAST_FORMAT_CASES, or fails the test.
func PublicFiles(t testing.TB, pattern string) []string {
	dir := os.Getenv("HOLDFAST_FORMAT_CASES")
	if dir == "" {
		t.Fatal("HOLDFAST_FORMAT_CASES is not set; see internal/rows/DESIGN.md")
	}
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	if len(files) == 0 {
		t.Fatalf("%s has no %s (%v)", dir, pattern, err)
	}
	return files
}

// Equal fails the test unless the rows have the same values in the same order.
func Equal(t testing.TB, what string, got, want []string) {
	t.Helper()
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] && !same(parse(got[i]), parse(want[i])) {
			t.Errorf("%s, row %d:\n got %.2000s\nwant %.2000s", what, i+1, got[i], want[i])
			return
		}
	}
	if len(got) != len(want) {
		t.Errorf("%s: got %d rows, want %d", what, len(got), len(want))
	}
}

func parse(row string) (v any) {
	type invalid string
	d := json.NewDecoder(strings.NewReader(row))
	d.UseNumber()
	if d.Decode(&v) != nil || d.More() {
		return invalid(row)
	}
	return v
}

func same(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, b, same)
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, same)
	case json.Number:
		if b, ok := b.(json.Number); ok && strings.ContainsAny(string(a+b), ".eE") {
			x, _ := a.Float64()
			y, _ := b.Float64()
			single, _ := strconv.ParseFloat(string(a), 32) // Python widens a FLOAT
			return x == y || single == y
		}
	}
	return a == b
}
