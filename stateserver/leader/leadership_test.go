package leader

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	"github.com/holdfast-io/holdfast/internal/require"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// alone returns the leadership of a cluster of one.
func alone(t *testing.T) (*Leadership, *prometheus.Registry) {
	t.Helper()
	metrics := prometheus.NewRegistry()
	store, err := raftstore.OpenStore(t.Context(), raftstore.Config{
		DataDir: t.TempDir(), PeerListen: "127.0.0.1:0", NodeName: "n1", Metrics: metrics, Logger: slog.New(slog.DiscardHandler),
		HeartbeatTimeout: 50 * time.Millisecond, NoFsync: true,
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = store.Close() })
	require.NoError(t, store.CatchUp(t.Context()))
	return NewLeadership(store, driver.DefaultConfig(), slog.New(slog.DiscardHandler), time.Now), metrics
}

// writes counts the writes to the log so far.
func writes(t *testing.T, r *prometheus.Registry) uint64 {
	t.Helper()
	families, err := r.Gather()
	require.NoError(t, err)
	for _, f := range families {
		if f.GetName() == "holdfast_raft_log_write_seconds" {
			return f.GetMetric()[0].GetHistogram().GetSampleCount()
		}
	}
	t.Fatal("writes to the log are not counted")
	return 0
}

func registration(i int) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_RegisterNode{RegisterNode: &internalv1.RegisterNode{
		NodeId: fmt.Sprintf("node-%03d", i), Name: fmt.Sprintf("n%d", i), Incarnation: "a", MinClusterVersion: 1, MaxClusterVersion: 1,
	}}}
}

// The commands of one step cost a few writes to the log, not one each: else a cluster has no more checkpoints a second
// than its disk has writes.
func TestPropose_AStepIsWrittenTogether(t *testing.T) {
	l, metrics := alone(t)
	cmds := make([]*internalv1.Command, 500)
	for i := range cmds {
		cmds[i] = registration(i)
	}
	before := writes(t, metrics)
	applied, ok := l.propose(t.Context(), cmds)
	if !ok || applied != len(cmds) {
		t.Fatalf("%d of %d commands were applied, leading: %v", applied, len(cmds), ok)
	}
	if n := writes(t, metrics) - before; n > uint64(len(cmds)/4) {
		t.Errorf("%d commands took %d writes", len(cmds), n)
	}
}

// A command that the machine refuses keeps no other of its step back, and the order is kept.
func TestPropose_ARefusalIsOfOneCommand(t *testing.T) {
	l, _ := alone(t)
	refused := &internalv1.Command{Command: &internalv1.Command_CancelJob{CancelJob: &internalv1.CancelJob{JobId: "nobody"}}}
	renamed := registration(1)
	renamed.GetRegisterNode().Name, renamed.GetRegisterNode().PreviousIncarnation = "renamed", "a"
	applied, ok := l.propose(t.Context(), []*internalv1.Command{registration(1), refused, renamed, registration(2)})
	if !ok || applied != 3 {
		t.Fatalf("%d commands were applied, leading: %v; want 3", applied, ok)
	}
	for id, name := range map[string]string{"node-001": "renamed", "node-002": "n2"} {
		l.store.Read(func(view *coordinator.View, _ *keyed.Store) {
			if n := view.NodeOf(id); n.GetName() != name {
				t.Errorf("node %s is called %q, want %q", id, n.GetName(), name)
			}
		})
	}
}
