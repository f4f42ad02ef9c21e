package e2e

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

// cluster starts nodes as processes, as a user would.
func cluster(t *testing.T, o harness.Options) *harness.Cluster {
	t.Helper()
	return harness.Processes(t, o)
}

func TestProcess_LeaderKill(t *testing.T) {
	scenario.LeaderKill(t, cluster(t, harness.Options{SnapshotThreshold: 500}), harness.Kills())
}

func TestProcess_Kills(t *testing.T) {
	scenario.Kills(t, cluster(t, harness.Options{SnapshotThreshold: 2000}), harness.Kills())
}

func TestProcess_FollowerKill(t *testing.T) { scenario.FollowerKill(t, cluster(t, harness.Options{})) }

func TestProcess_HostKill(t *testing.T) { scenario.HostKill(t, cluster(t, harness.Options{})) }

func TestProcess_AllNodesRestart(t *testing.T) {
	scenario.AllNodesRestart(t, cluster(t, harness.Options{SnapshotThreshold: 500}), harness.Restarts())
}
