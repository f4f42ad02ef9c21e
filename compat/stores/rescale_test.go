//go:build full

package stores

import (
	"strings"
	"testing"
)

// TestStores_Rescale merges the two subtasks of each running job, savepoint and retained checkpoint of a release into one.
func TestStores_Rescale(t *testing.T) {
	for _, store := range storesLike(t, "*.tar.gz") {
		release := strings.TrimSuffix(store, ".tar.gz")
		t.Run(release, func(t *testing.T) {
			c := open(t, store)
			for _, backend := range backends {
				t.Run(backend, func(t *testing.T) {
					t.Parallel()
					c.running(t, release, backend, "-parallelism", "1")
					c.expectSubtasks(t, "running-"+backend, 1)
					for _, s := range c.snapshots(t, backend) {
						name := "rescaled-" + backend + s.flag
						c.ends(t, release, "1000", c.restore(t, s.path, name, "-backend", backend, "-records", "1000", "-parallelism", "1"))
						c.expectSubtasks(t, name, 1)
					}
				})
			}
		})
	}
}

// TestPending_Rescale takes jobs over at twice their parallelism, from checkpoints with open windows, timers and records in flight. The
// jobs in Go and Python cover both backends on hosts.
func TestPending_Rescale(t *testing.T) {
	for _, store := range storesLike(t, "pending/*.tar.xz") {
		t.Run(releaseOf(store), func(t *testing.T) {
			c := open(t, store, withTokens...)
			k := startTopics(t, broker)
			k.write(t, "before", "backlog", "after")
			for _, l := range languages[:2] {
				t.Run(l.name, func(t *testing.T) {
					t.Parallel()
					expectPending(t, c.pending(t, l.program(t, thisCheckout(t), "pending"), k, l.name, l.backend, asDeploy, "HOLDFAST_PARALLELISM=2"))
				})
			}
		})
	}
}

func (c *cluster) expectSubtasks(t *testing.T, name string, want int) {
	t.Helper()
	var d struct {
		Subtasks []struct{} `json:"subtask_list"`
	}
	c.json(t, &d, "describe", name)
	if len(d.Subtasks) != want {
		t.Errorf("%s has %d subtasks, want %d", name, len(d.Subtasks), want)
	}
}
