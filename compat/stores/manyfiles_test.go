//go:build full

package stores

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestManyFiles continues two jobs whose checkpoints have format 5, which lists the files of a chain once. One ran when the release was
// killed. The other starts from the checkpoint that a cancelled job has retained.
func TestManyFiles(t *testing.T) {
	want := []string{"key-first kept"}
	for n := range 1000 {
		want = append(want, fmt.Sprintf("key-%03d %d", n, n+n+1000))
	}
	for _, store := range storesIn(t, "manyfiles", writeManyFiles) {
		t.Run(releaseOf(store), func(t *testing.T) {
			c := open(t, store)
			retained := c.checkpointOfFormat5(t, "cancelled")
			if retained == "" {
				t.Fatal("the cancelled job has no checkpoint of format 5")
			}
			command := []string{thisCheckout(t) + "/bin/compat-program", "manyfiles"}
			for _, p := range []*process{
				c.launch(t, command, "running", "rocksdb"),
				c.launch(t, command, "restored", "rocksdb", "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH=file://"+retained),
			} {
				if slices.Contains(p.finish(t), "key-001 1") {
					t.Error("a job has read its first numbers again")
				}
				if differs := difference(want, last(p.out.String())); differs != "" {
					t.Errorf("the sums differ:%s", differs)
				}
			}
		})
	}
}

// writeManyFiles lets a release write its store, as compat/README.md describes.
func writeManyFiles(t *testing.T, store string) {
	release := releasedCheckout(t)
	layOut(t)
	c := start(t, release+"/bin", root, fixedAddresses)
	for _, job := range []string{"cancelled", "running"} {
		command := []string{"env", "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=200 ms", release + "/bin/compat-program", "manyfiles", "-rate", "10"}
		c.launch(t, command, job, "rocksdb", "HOLDFAST_EXECUTION_CHECKPOINTING_NUM_RETAINED=10") // a compaction soon ends format 5
		poll(t, "the job "+job, func() bool {
			var all struct{ Jobs []struct{ Name string } }
			c.json(t, &all, "list")
			return slices.Contains(all.Jobs, struct{ Name string }{job})
		})
		poll(t, "a checkpoint of format 5", func() bool { return c.checkpointOfFormat5(t, job) != "" })
		if job == "cancelled" {
			c.run(t, "cancel", job)
		}
	}
	c.run(t, "cluster", "stop", "--hard", "--dir", c.dir)
	pack(t, store)
}

// checkpointOfFormat5 returns the directory of such a checkpoint of a job, or "" if there is none.
func (c *cluster) checkpointOfFormat5(t *testing.T, name string) string {
	t.Helper()
	var j job
	c.json(t, &j, "describe", name)
	manifests, _ := filepath.Glob(root + "/files/checkpoints/" + j.ID + "/chk-*/_metadata") // the pattern is valid
	for _, path := range manifests {
		if manifest, err := os.ReadFile(path); err == nil && len(manifest) > 12 && binary.LittleEndian.Uint32(manifest[len("HOLDFAST"):]) == 5 {
			return filepath.Dir(path)
		}
	}
	return ""
}
