//go:build full

package generated

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/integration/generated/query"
	"github.com/holdfast-io/holdfast/integration/generated/reference"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

const runQueries = `import duckdb, json, sys
database = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
for query in json.load(open(sys.argv[1])):
    print(json.dumps([line for line, in database.execute(query).fetchall()]))`

// TestReference_EqualsDuckDB holds the reference to batch queries, for the golden cases and those of the other tests' seeds.
func TestReference_EqualsDuckDB(t *testing.T) {
	all := map[string]job.Case{}
	files, err := filepath.Glob(*golden)
	require.NoError(t, err)
	for _, file := range files {
		all[file] = load(t, file)
	}
	for i := range uint64(cmp.Or(*cases, 40)) {
		seed := *firstSeed + i
		all[fmt.Sprint("the chain of seed ", seed)] = chain(seed)
		all[fmt.Sprint("the bare job of seed ", seed)] = GenerateBare(seed)
		all[fmt.Sprint("the job of seed ", seed)] = Generate(seed, seed%2 == 0)
	}
	var names, queries []string
	for name, c := range all {
		text, err := query.Of(c)
		if errors.Is(err, query.ErrNotBatch) || slices.Contains(Traits(c), "stragglers") {
			continue
		}
		require.NoError(t, err)
		names, queries = append(names, name), append(queries, text)
	}
	t.Logf("%d of %d cases have a batch query", len(names), len(all))
	if len(names) < len(all)/2 {
		t.Error("want a query for most cases")
	}
	for i, got := range duckDB(t, queries) {
		want, err := reference.Run(all[names[i]])
		require.NoError(t, err)
		if problems := differences(want.Lines, got); len(problems) > 0 {
			t.Errorf("DuckDB differs from the reference for %s:%s\n%s\n%s", names[i], listed(problems), all[names[i]], queries[i])
		}
	}
}

// duckDB returns the rows of each query.
func duckDB(t *testing.T, queries []string) [][]string {
	text, err := json.Marshal(queries)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "queries.json")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	lines := rowstest.Python(t, runQueries, file)
	if len(lines) != len(queries) {
		t.Fatalf("got %d answers to %d queries", len(lines), len(queries))
	}
	rows := make([][]string, len(lines))
	for i, line := range lines {
		require.NoError(t, json.Unmarshal([]byte(line), &rows[i]))
	}
	return rows
}
