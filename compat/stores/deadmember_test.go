//go:build full

package stores

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// The node n3 of a cluster of 0.5.0 is gone for good, so it never registers support for a version that this build serves.
func TestDeadMember_HoldsAnOldClusterUntilItIsRemoved(t *testing.T) {
	unpack(t, "524eeef6.tar.gz")
	forgetLastNode(t, root+"/cluster/cluster.json")
	c := startUnpacked(t)
	list := exec.Command(c.holdfast, "list", "--timeout", "10s")
	list.Env = c.env
	if out, err := list.CombinedOutput(); err == nil || !strings.Contains(string(out), "`holdfast cluster remove n3`") {
		t.Fatalf("`holdfast list` gives %v and %s, want a refusal that names n3", err, out)
	}
	c.run(t, "cluster", "remove", "n3")
	c.jobs(t, "524eeef6/jobs.txt")
}

// forgetLastNode keeps `holdfast cluster start` from starting the last node of a local cluster.
func forgetLastNode(t *testing.T, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	var local map[string]any
	require.NoError(t, json.Unmarshal(content, &local))
	nodes := local["nodes"].([]any)
	local["nodes"] = nodes[:len(nodes)-1]
	content, err = json.Marshal(local)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, content, 0o600))
}
