//go:build full

package bench

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

// maxNodeBytes is the anonymous memory that a node with an empty job may take. The mapped pages of its executable do not count:
// they are shared, and their number depends on how the kernel has cached the file.
const maxNodeBytes = 24 << 20

// longRun is the number of checkpoints from which a run is long enough to show that its curves are level.
const longRun = 50_000

func realNodes(t *testing.T) Config {
	t.Helper()
	return Config{Binary: filepath.Join(harness.RequireEnv(t, harness.EnvBin)[0], "holdfastd"), Patience: await.Patience(), Note: func(string) {}}
}

func TestNodes_EmptyJobTakesLittleMemory(t *testing.T) {
	r, err := MemoryOfEmptyJob(t.Context(), realNodes(t), MemoryConfig{Duration: 15 * time.Second, Interval: time.Second})
	require.NoError(t, err)
	if len(r.Nodes) != 3 {
		t.Fatalf("got %d nodes, want 3", len(r.Nodes))
	}
	for _, n := range r.Nodes {
		if n.Anonymous == 0 || n.Peak > n.File+maxNodeBytes {
			t.Errorf("%s: %d bytes at the end, %d at most, of them %d anonymous and %d of files; the bound of anonymous bytes is %d",
				n.Name, n.Resident, n.Peak, n.Anonymous, n.File, maxNodeBytes)
		}
	}
}

// The counts must be right. Log, snapshots, records, keyed state, directory and memory must keep to their bounds, and be level in a long run.
func TestNodes_CheckpointsLeaveNothingBehind(t *testing.T) {
	n := harness.Checkpoints()
	r, err := Checkpoints(t.Context(), realNodes(t), CheckpointsConfig{Checkpoints: n, Jobs: 1, Rows: 100})
	require.NoError(t, err)
	if err := r.Verdict(); err != nil {
		t.Error(err)
	}
	if last := r.Curve[len(r.Curve)-1]; last.Checkpoints != uint64(n) {
		t.Errorf("%d checkpoints, want %d", last.Checkpoints, n)
	}
	if len(r.Bounds) != 8 {
		t.Errorf("%d curves were compared with their bounds: %v", len(r.Bounds), r.Bounds)
	}
	if n >= longRun && !r.Level {
		t.Errorf("%d checkpoints were too few to tell whether the curves are level", n)
	}
}
