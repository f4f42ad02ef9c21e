//go:build full

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func TestStateDisk_Limit(t *testing.T) {
	var limit atomic.Int64
	limit.Store(16 << 20)
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.StateCacheBytes, cfg.StateDiskBytes = 16<<20, limit.Load()
	}})
	scenario.StateDiskFills(t, c, scenario.StateDisk{Says: "state.disk.max-size", MakeRoom: func() {
		limit.Store(0)
		c.Restart(0)
	}})
}

// The log and the state share a file system of which other files take most.
func TestStateDisk_FileSystem(t *testing.T) {
	for _, without := range []bool{false, true} {
		t.Run(fmt.Sprint("WithoutCheckpoints=", without), func(t *testing.T) {
			disk := harness.SmallDisk(t, 200)
			other := filepath.Join(filepath.Dir(disk.Dir()), "other")
			require.NoError(t, os.WriteFile(other, make([]byte, 155<<20), 0o600))
			c := harness.InProcess(t, harness.Options{Size: 1, DataDirs: map[int]string{0: disk.Dir()}, Tune: func(_ harness.Node, cfg *daemon.Config) {
				cfg.StateCacheBytes = 16 << 20
			}})
			scenario.StateDiskFills(t, c, scenario.StateDisk{Says: "kept for the Raft log", WithoutCheckpoints: without, MakeRoom: func() {
				require.NoError(t, os.Remove(other))
			}})
		})
	}
}

func TestStateDisk_Spool(t *testing.T) {
	c, _, target := sinkCluster(t, func(cfg *daemon.Config) { cfg.StateDiskBytes = 8 << 20 })
	scenario.SpoolFillsDisk(t, c, harness.FlusherConfig{OutputSize: 4 << 10, Directory: c.CheckpointDir("sink")}, target)
}
