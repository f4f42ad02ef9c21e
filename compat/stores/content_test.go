//go:build full

package stores

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
)

type job struct {
	ID     string `json:"job_id"`
	Name   string
	Status string
	Newest uint64 `json:"latest_completed_checkpoint"`
	Made   int64  `json:"created_ms"`
	Reason struct{ Reason, Message string }
}

// status is that of the job; one that runs is RESTARTING as soon as its processes are missed.
func (j job) status() string {
	if j.Status == "RESTARTING" {
		return "RUNNING"
	}
	return j.Status
}

// jobs compares every job with what the cluster knew of it, and the reason of one that waits for a person.
func (c *cluster) jobs(t *testing.T, list string) {
	var all struct{ Jobs []job }
	c.json(t, &all, "list")
	var lines []string
	for _, j := range all.Jobs {
		c.json(t, &j, "describe", j.Name)
		c.json(t, nil, "checkpoints", j.Name)
		stored, _, _ := strings.Cut(j.Reason.Message, "; `holdfast resume") // the remedy is added for display
		lines = append(lines, fmt.Sprintf("%s %s %s, made at %d, newest checkpoint %d, reason %q, message %q",
			j.Name, j.ID, j.status(), j.Made, j.Newest, j.Reason.Reason, stored))
	}
	same(t, list, lines)
}

// snapshot is a savepoint or a retained checkpoint.
type snapshot struct{ flag, path string }

// snapshots are those of a job that was cancelled: first the savepoint, then the checkpoint.
func (c *cluster) snapshots(t *testing.T, backend string) []snapshot {
	var out struct {
		Checkpoints []struct {
			ID       uint64
			Path     string
			Retained bool
		}
	}
	c.json(t, &out, "checkpoints", "kept-"+backend)
	for _, checkpoint := range out.Checkpoints {
		if checkpoint.Retained && checkpoint.Path != "" {
			return []snapshot{
				{"--savepoint", "file://" + one(t, root+"/files/savepoint-"+backend+"/savepoint-*")},
				{"--checkpoint", checkpoint.Path},
			}
		}
	}
	t.Fatalf("kept-%s has no retained checkpoint: %+v", backend, out)
	return nil
}

// states compares each entry of each state of each snapshot.
func (c *cluster) states(t *testing.T, list string) {
	var mu sync.Mutex
	var lines []string
	t.Run("all", func(t *testing.T) {
		for _, backend := range backends {
			for _, s := range c.snapshots(t, backend) {
				t.Run(backend+s.flag, func(t *testing.T) {
					t.Parallel()
					c.json(t, nil, "verify", s.path)
					found := c.scan(t, s)
					mu.Lock()
					defer mu.Unlock()
					for _, line := range found {
						lines = append(lines, backend+" "+s.flag+" "+line)
					}
				})
			}
		}
	})
	slices.Sort(lines)
	same(t, list, lines)
}

// entry is what `state scan` tells of a key, or of a place in the operator state of a subtask.
type entry struct {
	Subtask *int            `json:"subtask,omitempty"`
	Place   *int            `json:"place,omitempty"`
	Key     string          `json:"key,omitempty"`
	Value   json.RawMessage `json:"value"`
	Updated json.RawMessage `json:"updated,omitempty"`
}

// known is the part of a JSON value that the release had: fields may be added.
func known[T any](t *testing.T, text string) string {
	t.Helper()
	var value T
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	out, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// scan is every entry of a snapshot.
func (c *cluster) scan(t *testing.T, s snapshot) []string {
	var names struct {
		States []struct{ UID, Name string }
	}
	described := c.json(t, &names, "state", "states", s.flag, s.path)
	if len(names.States) != 15 {
		t.Fatalf("%s has %d states, want 15:\n%s", s.path, len(names.States), described)
	}
	var lines []string
	for _, state := range names.States {
		for line := range strings.Lines(c.json(t, nil, "state", "scan", s.flag, s.path, "--uid", state.UID, "--state", state.Name)) {
			lines = append(lines, state.UID+" "+state.Name+" "+known[entry](t, line))
		}
	}
	return lines
}

// queries reads the jobs that ran when the release was killed, before any program is back. A query must show the checkpoint that the
// release completed last. Where that has a directory, it is compared with a walk through the files.
func (c *cluster) queries(t *testing.T) {
	for _, backend := range backends {
		var j job
		c.json(t, &j, "describe", "running-"+backend)
		checkpoint := []string{j.Name, "--checkpoint", fmt.Sprint(j.Newest)}
		dir := fmt.Sprintf("%s/files/checkpoints/%s/chk-%d", root, j.ID, j.Newest)
		if _, err := os.Stat(dir + "/_metadata"); err == nil {
			checkpoint = []string{"--checkpoint", "file://" + dir}
		}
		var got, want struct {
			Checkpoint uint64 `json:"checkpoint_id"`
			Entries    []struct{ Key, Value any }
		}
		keys := []string{"--uid", "kinds", "--state", "count", "key-0", "key-1", "key-2", "key-3", "key-4", "key-5"}
		c.json(t, &got, slices.Concat([]string{"state", "query", j.Name}, keys)...)
		c.json(t, &want, slices.Concat([]string{"state", "get"}, checkpoint, keys)...)
		if got.Checkpoint != j.Newest || len(got.Entries) != 6 || !slices.Equal(got.Entries, want.Entries) {
			t.Errorf("%s: got %+v, want %+v from checkpoint %d", j.Name, got, want.Entries, j.Newest)
		}
	}
}
