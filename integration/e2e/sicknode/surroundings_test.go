//go:build full

package sicknode

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
)

func TestSurroundings_ANodeOutlivesAHangup(t *testing.T) {
	t.Parallel()
	c := harness.Processes(t, harness.Options{Size: 1})
	c.Until("the node to explain SIGHUP", func() error {
		require.NoError(t, syscall.Kill(c.Pid(0), syscall.SIGHUP))
		if !strings.Contains(c.Log(0), "SIGHUP reloads nothing") {
			return errors.New("it has not")
		}
		return nil
	})
	c.CommandLine().Must("list")
}

func TestSurroundings_ANodeOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	c := harness.Processes(t, harness.Options{Launcher: func(n harness.Node) []string {
		if n.Index != 2 {
			return []string{"env"}
		}
		// The node starts once a write to its log fails.
		return []string{"bash", "-c", `exec 2> >(true); while (printf . >&2); do sleep 0.01; done; exec "$@"`, "bash"}
	}})
	c.Kill(0)
	c.CommandLine().Must("list") // the other two nodes are needed for that
}

func TestSurroundings_TheStatusNamesARefusedCertificate(t *testing.T) {
	t.Parallel()
	c := harness.Processes(t, harness.Options{TLS: true})
	c.WaitForAllToKnow()
	s := c.Security()
	s.CA.Write(s.Dir(), "n3", tlstest.Leaf{Name: "n3", Hosts: []string{"n3.node.holdfast", "127.0.0.99"}})
	awaitStatus(c, t, 0, "start it;", "n3 runs, but this command has no TLS with it", "127.0.0.99")
}

func TestSurroundings_ANodeStopsWithoutItsLog(t *testing.T) {
	t.Parallel()
	c := harness.Processes(t, harness.Options{})
	leader := c.Leader()
	require.NoError(t, os.Remove(c.Node(leader.Index).DataDir+"/raft.db"))
	harness.StartFlusher(c, harness.FlusherConfig{Job: "busy", CheckpointMs: 100}).WaitAcked(1)
	c.WaitForNewLeader(leader)
	c.WaitExit(leader.Index)
	if log := c.Log(leader.Index); !strings.Contains(log, "was deleted or replaced") {
		t.Errorf("the node does not say why it has stopped:\n%s", log)
	}
}
