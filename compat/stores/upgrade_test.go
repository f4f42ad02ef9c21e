package stores

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/require"
)

// TestPending_RollingUpgrade runs the programs of a release on its nodes, and replaces the nodes by those of this build, one
// after the other, while windows are open. The programs are not restarted, and give the results of a job that nothing disturbed.
func TestPending_RollingUpgrade(t *testing.T) {
	release, home := releasedCheckout(t), t.TempDir()
	var commands [][]string
	for _, l := range languages {
		commands = append(commands, l.program(t, release, "pending"))
	}
	require.NoError(t, os.Mkdir(home+"/files", 0o700))
	c := start(t, release+"/bin", home, "HOLDFAST_ADDRESS=")
	k := startTopics(t, "127.0.0.1:0")
	k.write(t, "before")
	var processes []*process
	for i, l := range languages {
		processes = append(processes, c.pending(t, commands[i], k, l.name, l.backend))
	}
	before := check.List(t, "pending/before.txt")
	for _, p := range processes {
		p.awaitResults(t, before)
	}
	c.awaitCheckpoint(t, names()...)

	c.holdfast, c.env = check.Program(t, "holdfast"), append(c.env, "HOLDFASTD="+check.Program(t, "holdfastd"))
	for node := range 3 {
		c.replace(t, node)
		c.awaitCheckpoint(t, names()...)
		if node == 0 {
			k.write(t, "backlog")
		}
	}
	c.run(t, "cluster", "verify")
	k.write(t, "after")
	want := without(slices.Concat(before, check.List(t, "pending/after.txt")), "clock")
	for i, l := range languages {
		if differs := difference(want, without(processes[i].finish(t), "clock")); differs != "" {
			t.Errorf("the results of %s differ from those that the release gives:%s", l.name, differs)
		}
	}
}

// replace stops a node with SIGTERM, and starts the holdfastd of the cluster's environment on its data.
func (c *cluster) replace(t *testing.T, node int) {
	t.Helper()
	var local struct{ Nodes []struct{ PID int } }
	if err := json.Unmarshal([]byte(strings.Join(check.List(t, c.dir+"/cluster.json"), "\n")), &local); err != nil {
		t.Fatal(err)
	}
	pid := local.Nodes[node].PID
	if pid <= 1 {
		t.Fatalf("cluster.json has the pid %d for node %d", pid, node+1)
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	poll(t, "the node to stop", func() bool {
		// A process that has ended and that nobody has waited for is in the state Z.
		state, err := exec.Command("ps", "-o", "state=", "-p", fmt.Sprint(pid)).Output()
		return err != nil || strings.HasPrefix(strings.TrimSpace(string(state)), "Z")
	})
	c.run(t, "cluster", "start", "--dir", c.dir)
}
