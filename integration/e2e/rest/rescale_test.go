//go:build full

package rest

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// pageBlock returns the first block of docs/reference/rest.md in a language.
func pageBlock(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(harness.ModuleRoot(t), "docs", "reference", "rest.md"))
	script := regexp.MustCompile("(?s)```" + language + "[^\n]*\n(.*?)```").FindSubmatch(page)
	if script == nil {
		t.Fatalf("docs/reference/rest.md has no block of %s: %v", language, err)
	}
	return string(script[1])
}

// TestFlink_ResourceRequirements rescales a job as scripts for Flink do, always by the id that it had at first.
func TestFlink_ResourceRequirements(t *testing.T) {
	c := startCluster(t, harness.Options{})
	node, id := "http://"+restAddress(t, c, c.Followers()[0]), startJob(t, c, "counts")
	job := node + "/jobs/" + id
	has := func(keys, counter uint32) {
		t.Helper()
		got := map[string]uint32{}
		for _, o := range c.MustDescribe("counts").Spec.Operators {
			got[o.Uid] = o.Parallelism
		}
		if want := map[string]uint32{"keys": keys, "counter": counter}; !maps.Equal(got, want) {
			t.Fatalf("the parallelism is %v, want %v", got, want)
		}
		d := c.WaitStatus("counts", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		c.WaitCheckpoint("counts", d.Summary.LatestCompletedCheckpoint)
	}
	var details struct{ Vertices []struct{ ID string } }
	call(t, http.MethodGet, job, nil, http.StatusOK, &details)
	put := func(keys, counter, want int) string {
		t.Helper()
		body := map[string]any{}
		for i, p := range []int{keys, counter} {
			body[details.Vertices[i].ID] = map[string]any{"parallelism": map[string]int{"lowerBound": 1, "upperBound": p}}
		}
		return call(t, http.MethodPut, job+"/resource-requirements", body, want, nil)
	}

	for _, p := range []uint32{3, 1, 4} { // at 1 the job is one vertex
		out, err := run(t, nil, pageBlock(t, "python"), "python3", "-", node, id, fmt.Sprint(p))
		if err != nil {
			t.Fatalf("the script: %v\n%s", err, out)
		}
		t.Logf("rescale.py %d: %s", p, out)
		has(p, p)
	}
	put(6, 2, http.StatusOK) // all slots are in use, so the counter must give up its own first
	has(6, 2)
	if said := put(6, slots, http.StatusConflict); !strings.Contains(said, "6 are missing") {
		t.Errorf("without the slots: %s", said)
	}
	has(6, 2)

	var begun struct {
		ID string `json:"request-id"`
	}
	call(t, http.MethodPost, job+"/stop", map[string]any{"targetDirectory": c.CheckpointDir("savepoints")}, http.StatusAccepted, &begun)
	var stopped struct{ Operation struct{ Location string } }
	c.Until("the savepoint, as another node tells", func() error {
		said := call(t, http.MethodGet, "http://"+restAddress(t, c, c.Followers()[1])+"/jobs/"+id+"/savepoints/"+begun.ID, nil, http.StatusOK, &stopped)
		if stopped.Operation.Location == "" {
			return fmt.Errorf("it says %s", said)
		}
		return nil
	})
	d, err := c.DescribeSnapshot(stopped.Operation.Location)
	if err != nil {
		t.Fatal(err)
	}
	counts, err := c.SnapshotCounts(0, stopped.Operation.Location, "counter", "count")
	read := int64(0)
	for _, p := range d.Operators[0].Positions {
		read += p.NextOffset
	}
	if err != nil || read == 0 || harness.Sum(counts) != read {
		t.Errorf("%d records were read and %d counted, %v", read, harness.Sum(counts), err)
	}
}
