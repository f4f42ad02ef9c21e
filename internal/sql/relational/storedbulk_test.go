package relational_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	bulkFile = "bulk.json.gz"
	// The rows of the second branch wait in the gate, and those of the first in the join's queue.
	storedBulkQuery  = `SELECT left(c.id, 5), p.s FROM named c JOIN named p ON c.s = left(p.id, 5) UNION ALL SELECT left(id, 5), s FROM named`
	storedBulkRows   = 200
	storedPagedQuery = `SELECT p.s, count(DISTINCT c.id), max(c.s) FROM named p LEFT JOIN named c ON c.s = left(p.id, 5) GROUP BY 1`
)

func startBulk(t *testing.T, p *planv1.Plan, seed uint64) *testJob {
	started, err := relationaltest.NewWith(p, seed, relationaltest.Options{Bulk: true})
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

// A bulkCase has the input of a job before and after its state is stored. `begin` reports whether that state has the layouts of the case.
type bulkCase struct {
	query  string
	paged  bool
	begin  func(*testJob) bool
	finish func(*testJob)
}

var bulkCases = map[string]bulkCase{
	"load":       {storedBulkQuery, false, (*testJob).beginBulk, (*testJob).finishBulk},
	"keyed runs": {"SELECT id, s FROM named", false, (*testJob).beginBulk, (*testJob).finishBulk},
	"chunks":     {"SELECT c.at, length(c.s || a.s) FROM clicks c JOIN a USING (k)", false, (*testJob).beginChunks, (*testJob).finishChunks},
	"pages":      {storedPagedQuery, true, (*testJob).beginPages, (*testJob).finishBulk},
}

// beginBulk stops in the middle of the initial snapshot. The gate stores runs only if the seed gives it little memory.
func (j *testJob) beginBulk() bool {
	j.pointAll(1)
	j.pointAll(7)
	j.checkpoint("the source is")
	return j.StateSizes()["gate-1/numbers"] >= 3
}

// beginPages releases a result, and then stops in the middle of a large transaction.
func (j *testJob) beginPages() bool {
	f := &family{testJob: j}
	j.pointAll(1)
	f.send(boundary)
	j.checkpoint("")
	f.send(upsert("00199"+strings.Repeat("x", 110), "00001"))
	f.send(boundary)
	j.checkpoint("")
	j.pointAll(7)
	j.checkpoint("the source is")
	sizes := j.StateSizes()
	return sizes["table-1/lanes"]+sizes["join-1/lanes"] > 0 && sizes["table-1/deltas"]+sizes["join-1/deltas"]+sizes["aggregate-1/deltas"] > 0
}

func (j *testJob) beginChunks() bool {
	for i, length := range []int{1, 1, 2, 5000, 2, 70_000} {
		j.click(i%2, length)
	}
	j.checkpoint("")
	return true
}

func (j *testJob) finishChunks() {
	for key := range 2 {
		j.put("a", `{"id":%d,"k":%[1]d,"s":""}`, key)
	}
	j.checkpoint("")
}

// Rules Q43 to Q45, Q121, and Q140 to Q142.
func TestStored_LayoutsForLargeInputsContinue(t *testing.T) {
	if *writeStore != "" {
		all := map[string]storedJob{}
		for name, c := range bulkCases {
			all[name] = c.store(t)
		}
		writeJobs(t, filepath.Join("testdata", *writeStore, bulkFile), all)
	}
	files, err := filepath.Glob("testdata/*/" + bulkFile)
	if len(files) == 0 {
		t.Fatalf("no release has stored a load: %v", err)
	}
	for _, path := range files {
		for name, stored := range readOperators(t, path) {
			p := &planv1.Plan{}
			require.NoError(t, proto.Unmarshal(stored.Plan, p))
			storedplan.NameTopLayouts(p)
			for seed := range uint64(3) {
				j := startBulk(t, p, seed)
				require.NoError(t, j.Continue(stored.Image))
				bulkCases[name].finish(j)
				j.expect(stored.Want...)
			}
		}
	}
}

func (c bulkCase) store(t *testing.T) (stored storedJob) {
	p := relationaltest.Options{Paged: c.paged}.Plan(planOfQuery(t, c.query))
	for seed := range uint64(60) {
		j := startBulk(t, p, seed)
		if !c.begin(j) {
			continue
		}
		stored.Image = j.Image()
		c.finish(j)
		stored.Want = j.rows()
		t.Logf("the result has %d rows", len(stored.Want))
		var err error
		stored.Plan, err = proto.Marshal(p)
		require.NoError(t, err)
		return stored
	}
	t.Fatal("no job has stored runs")
	return stored
}
