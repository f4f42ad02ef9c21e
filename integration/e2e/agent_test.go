//go:build full

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestProcess_AgentKills(t *testing.T) {
	scenario.AgentKills(t, cluster(t, harness.Options{}), scenario.Hosted{Backend: "rocksdb", Incremental: true})
}

// TestProcess_Sidecar has a program that knows nothing but the socket of the agent beside it. The nodes have TLS. The agent is
// killed, and the program continues at the addresses that it was told; when the agent is back, so is the program.
func TestProcess_Sidecar(t *testing.T) {
	c := cluster(t, harness.Options{TLS: true})
	path := filepath.Join(t.TempDir(), "socket")
	agent := c.MustAddSidecar(path)
	feed := harness.NewFeed(t, 1, 100)
	stop := feed.Flow(5, 5*time.Millisecond)
	cfg := feed.Operator("sidecar")
	cfg.CheckpointMs = 200
	harness.StartOperator(t, cfg, []string{"unix://" + path}, harness.SecurityEnv(c.Addresses())...)
	c.WaitStatus("sidecar", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	awaitHost(c, "sidecar", agent, true)
	c.WaitCounted("sidecar", 100)
	c.Kill(agent)
	awaitHost(c, "sidecar", agent, false)
	c.WaitCounted("sidecar", 500)
	c.Start(agent)
	awaitHost(c, "sidecar", agent, true)
	stop()
	feed.CheckFinal(c, "sidecar", nil)
}

// TestProcess_SidecarComesLate has a program that starts before there is an agent at its socket. It works at the other nodes, and
// moves to the agent once that has joined.
func TestProcess_SidecarComesLate(t *testing.T) {
	c := cluster(t, harness.Options{})
	path := filepath.Join(t.TempDir(), "socket")
	feed := harness.NewFeed(t, 1, 100)
	stop := feed.Flow(5, 5*time.Millisecond)
	cfg := feed.Operator("early")
	cfg.CheckpointMs = 200
	harness.StartOperator(t, cfg, append([]string{"unix://" + path}, c.Addresses()...))
	c.WaitStatus("early", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCounted("early", 100)
	awaitHost(c, "early", c.MustAddSidecar(path), true)
	stop()
	feed.CheckFinal(c, "early", nil)
}

// awaitHost waits until the first subtask of a job is on a node, or until it is elsewhere.
func awaitHost(c *harness.Cluster, job string, node int, there bool) {
	c.Until(fmt.Sprintf("the state to be on %s: %v", c.Node(node).Name, there), func() error {
		if host := c.NodeIndex(c.MustDescribe(job).Subtasks[0].NodeId); (host == node) != there {
			return fmt.Errorf("it is on %s", c.Node(host).Name)
		}
		return nil
	})
}
