//go:build full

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
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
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

// TestServed_RollingUpgrade replaces the nodes of the last release under served views, none of which may be rebuilt.
func TestServed_RollingUpgrade(t *testing.T) {
	release, home := releasedCheckout(t), t.TempDir()
	require.NoError(t, os.Mkdir(home+"/files", 0o700))
	db := postgrestest.StartLogical(t)
	c := start(t, release+"/bin", home, "HOLDFAST_ADDRESS=", "HOLDFAST_SECRET_PG="+postgrestest.Password)
	s := served{c, db, db.URL()}
	s.declare(t)
	builds := s.builds(t)

	c.holdfast, c.env = check.Program(t, "holdfast"), append(c.env, "HOLDFASTD="+check.Program(t, "holdfastd"))
	for node := range 3 {
		s.change(t)
		c.replace(t, node)
		s.expectContinued(t, builds)
	}
	s.serve(t)
	s.expectContinued(t, builds)
	s.expectSchemaOfThisBuild(t)
	c.run(t, "cluster", "verify")
}

// TestViews_RollingUpgrade replaces the nodes of the last release under SQL jobs over PostgreSQL and Kafka.
func TestViews_RollingUpgrade(t *testing.T) {
	release, home := releasedCheckout(t), t.TempDir()
	require.NoError(t, os.Mkdir(home+"/files", 0o700))
	c := start(t, release+"/bin", home, "HOLDFAST_ADDRESS=", "HOLDFAST_SECRET_PG="+postgrestest.Password)
	v := c.startViews(t)
	v.await(t)

	c.holdfast, c.env = check.Program(t, "holdfast"), append(c.env, "HOLDFASTD="+check.Program(t, "holdfastd"))
	for node := range 3 {
		v.change(t)
		c.replace(t, node)
		v.change(t)
		v.await(t)
	}
	c.awaitVersionAbove(t, 14)
	v.submit(t, "")
	v.submit(t, `, "out-of-orderness" '6 s'`) // this build plans the script again, and its plan must fit the state
	v.change(t)
	v.await(t)
	c.run(t, "cluster", "verify")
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
