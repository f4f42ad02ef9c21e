//go:build full

package sqlcheck_test

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var writeDelegated = flag.String("write-store", "", "write the plan and the state of a delegating job to this folder of testdata/delegated")

// Each folder has a job with answers, errors, groups and partial fronts. Never rewrite the folder of a release.
func TestDelegated_StoredStatesContinue(t *testing.T) {
	const query = `SELECT min(s), sum(factorial(k)), string_agg(DISTINCT s, ',' ORDER BY s) FILTER (WHERE id < 4) FROM t`
	d := startComputing(t, english)
	start := func() []change {
		d.reset("CREATE TABLE t (id int PRIMARY KEY, k int, s text); INSERT INTO t SELECT i, least(i - 2, 3), chr(65 + i % 26 + i % 2 * 32) || i FROM generate_series(1, 70) i", "t")
		return d.changes()
	}
	if *writeDelegated != "" {
		changes := start()
		c := d.compare(1, asView(query), query)
		require.NoError(t, cmp.Or(c.feed(changes), c.check()))
		text, err := protojson.Marshal(c.plan)
		folder := filepath.Join("testdata", "delegated", *writeDelegated)
		require.NoError(t, errors.Join(err, os.MkdirAll(folder, 0o755),
			os.WriteFile(filepath.Join(folder, "plan.json"), append(bytes.ReplaceAll(text, []byte(d.properties["url"]), []byte("$URL")), '\n'), 0o644),
			os.WriteFile(filepath.Join(folder, "state.txt"), []byte(c.job.Snapshot()), 0o644)))
	}
	plans, _ := filepath.Glob("testdata/delegated/*/plan.json") // the pattern is valid
	if len(plans) == 0 {
		t.Fatal("no job is stored")
	}
	for _, path := range plans {
		start()
		c := &comparison{database: d, queries: []string{query}, plan: &planv1.Plan{}}
		text, planErr := os.ReadFile(path)
		state, err := os.ReadFile(filepath.Join(filepath.Dir(path), "state.txt"))
		require.NoError(t, errors.Join(planErr, err, protojson.Unmarshal(bytes.ReplaceAll(text, []byte("$URL"), []byte(d.properties["url"])), c.plan)))
		storedplan.NameTopLayouts(c.plan)
		bulk := filepath.Base(filepath.Dir(path)) != "v1" // a job continues with the layouts that it was written with
		paged := bytes.Contains(state, []byte("/pages"))
		c.job, err = relationaltest.NewWith(c.plan, 1, relationaltest.Options{Bulk: bulk, Paged: paged, Options: relational.Options{Database: d.compute}})
		require.NoError(t, err)
		require.NoError(t, c.job.Continue(relationaltest.Image{State: string(state)}))
		d.follow(path, []*comparison{c}, []string{"DELETE FROM t WHERE k < 0", "INSERT INTO t VALUES (0, 3, 'a')", "DELETE FROM t WHERE s < 'z'"})
		if c.held != 1 || c.filled != 3 {
			t.Errorf("%s: got %d errors and %d answers, want 1 and 3", path, c.held, c.filled)
		}
	}
}
