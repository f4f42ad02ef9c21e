package relational_test

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var writeStore = flag.String("write-store", "", "write the plan and the state of this build to this folder of testdata")

const storedQuery = `CREATE MATERIALIZED VIEW v AS
	SELECT left(b.s, 4) AS name, sum(a.n / a.id) AS total, count(DISTINCT a.n), max(a.id)
	FROM a LEFT JOIN b ON a.k = b.id GROUP BY b.s ORDER BY 4 DESC LIMIT 2`

// Each folder has a job that an error has held from its start. Never rewrite the folder of a release.
func TestStored_PlansAndStatesContinue(t *testing.T) {
	if *writeStore != "" {
		run(t, storedQuery, store)
	}
	plans, err := filepath.Glob("testdata/*/plan.json")
	require.NoError(t, err)
	for _, path := range plans {
		read := func(name string) []byte {
			content, err := os.ReadFile(filepath.Join(filepath.Dir(path), name))
			require.NoError(t, err)
			return content
		}
		j := &testJob{t: t, plan: &planv1.Plan{}}
		require.NoError(t, protojson.Unmarshal(read("plan.json"), j.plan))
		storedplan.NameTopLayouts(j.plan)
		j.Job, err = relationaltest.New(j.plan, 1)
		require.NoError(t, err)
		require.NoError(t, j.Restore(string(read("state.txt"))))
		j.expectHeld("division by zero")
		j.delete("a", 0)
		j.expect("NULL|2.0000000000000000|1|5", "long|6.0000000000000000|1|4")
		j.delete("a", 4)
		j.put("b", `{"id":3,"s":"one"}`)
		j.expect("long|4.0000000000000000|1|2", "one|5.0000000000000000|2|5")
	}
}

func store(j *testJob) {
	j.put("b", `{"id":1,"s":"one"}`)
	j.put("b", `{"id":2,"s":"%s"}`, strings.Repeat("long", 35))
	for _, row := range [][3]int{{0, 1, 1}, {1, 1, 3}, {2, 2, 8}, {4, 2, 8}, {5, 3, 10}} {
		j.put("a", `{"id":%d,"k":%d,"n":%d}`, row[0], row[1], row[2])
	}
	j.expectHeld("division by zero")
	folder := filepath.Join("testdata", *writeStore)
	text, err := protojson.Marshal(j.plan)
	require.NoError(j.t, errors.Join(err, os.MkdirAll(folder, 0o755)))
	require.NoError(j.t, os.WriteFile(filepath.Join(folder, "plan.json"), append(text, '\n'), 0o644))
	require.NoError(j.t, os.WriteFile(filepath.Join(folder, "state.txt"), []byte(j.Snapshot()), 0o644))
}
