package relational_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	bulkFile = "bulk.json.gz"
	// The rows of the second branch wait in the gate, and those of the first in the join's queue.
	storedBulkQuery = `SELECT left(c.id, 5), p.s FROM named c JOIN named p ON c.s = left(p.id, 5) UNION ALL SELECT left(id, 5), s FROM named`
	storedBulkRows  = 200
)

func startBulk(t *testing.T, p *planv1.Plan, seed uint64) *testJob {
	started, err := relationaltest.NewWith(p, seed, relational.Options{Bulk: true})
	require.NoError(t, err)
	return &testJob{Job: started, t: t, plan: p}
}

// pointAll lets every row whose number is a multiple of `every` refer to another row. Stored jobs depend on this input, so it never changes.
func (j *testJob) pointAll(every int) {
	for i := 0; i < storedBulkRows; i += every {
		(&family{testJob: j}).send(upsert(fmt.Sprintf("%05d%s", i, strings.Repeat("x", 110)), fmt.Sprintf("%05d", i/every/4)))
	}
}

func (j *testJob) finishBulk() {
	j.pointAll(3)
	(&family{testJob: j}).send(boundary)
	j.checkpoint("")
}

// Rules Q43 to Q45. The state is that of a job in the middle of its initial snapshot.
func TestStored_ALoadContinues(t *testing.T) {
	if *writeStore != "" {
		writeJobs(t, filepath.Join("testdata", *writeStore, bulkFile), map[string]storedJob{"load": storeLoad(t)})
	}
	files, err := filepath.Glob("testdata/*/" + bulkFile)
	if len(files) == 0 {
		t.Fatalf("no release has stored a load: %v", err)
	}
	for _, path := range files {
		stored, p := readOperators(t, path)["load"], &planv1.Plan{}
		require.NoError(t, proto.Unmarshal(stored.Plan, p))
		for seed := range uint64(3) {
			j := startBulk(t, p, seed)
			require.NoError(t, j.Continue(stored.Image))
			j.finishBulk()
			j.expect(stored.Want...)
		}
	}
}

// storeLoad tries seeds until one has so little memory that the gate stores runs.
func storeLoad(t *testing.T) (stored storedJob) {
	p := planOfQuery(t, storedBulkQuery)
	for seed := range uint64(20) {
		j := startBulk(t, p, seed)
		j.pointAll(1)
		j.pointAll(7)
		j.checkpoint("the source is")
		if j.StateSizes()["gate-1/numbers"] < 3 {
			continue
		}
		t.Logf("the state has %v", j.StateSizes())
		stored.Image = j.Image()
		j.finishBulk()
		stored.Want = j.rows()
		var err error
		stored.Plan, err = proto.Marshal(p)
		require.NoError(t, err)
		return stored
	}
	t.Fatal("no job has stored runs")
	return stored
}
