//go:build full

package integration

import (
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func TestSink_Restore(t *testing.T) {
	for _, tc := range []struct {
		name, backend string
		inline        uint64
		scenario.SinkRestoreCase
	}{
		{"retained checkpoint", "filesystem", 1, scenario.SinkRestoreCase{From: scenario.RetainedCheckpoint, Slots: 2, Then: 2}},
		{"retained checkpoint, more subtasks", "memory", 0, scenario.SinkRestoreCase{From: scenario.RetainedCheckpoint, Slots: 1, Then: 4}},
		{"moved savepoint", "memory", 1, scenario.SinkRestoreCase{From: scenario.MovedSavepoint, Slots: 2, Then: 2}},
		{"moved savepoint, fewer subtasks", "filesystem", 0, scenario.SinkRestoreCase{From: scenario.MovedSavepoint, Slots: 4, Then: 1}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c, b, target := sinkCluster(t, nil)
			cfg := harness.FlusherConfig{StateBackend: tc.backend, InlineThreshold: tc.inline, Directory: c.CheckpointDir("sink")}
			scenario.SinkRestore(t, c, cfg, target, b.SetAway, tc.SinkRestoreCase)
		})
	}
}

func TestSink_Fork(t *testing.T) {
	c, b, target := sinkCluster(t, nil)
	second := target
	second.Topic, second.Read = "second", func() ([]harness.Output, error) { return b.Records("second"), nil }
	scenario.SinkFork(t, c, harness.FlusherConfig{Directory: c.CheckpointDir("sink"), InlineThreshold: 1}, target, second, b.SetAway)
}

func TestSink_OtherCluster(t *testing.T) {
	c, b, target := sinkCluster(t, nil)
	other := func() *harness.Cluster {
		return harness.InProcess(t, harness.Options{Tune: func(n harness.Node, cfg *daemon.Config) {
			mixed(n, cfg)
			cfg.Publish, cfg.AllowedRoots = b.Publish, append(cfg.AllowedRoots, "file://"+c.Dir()+"/checkpoints")
		}})
	}
	scenario.SinkOtherCluster(t, c, other, harness.FlusherConfig{Directory: c.CheckpointDir("sink")}, target, b.SetAway)
}

func TestSink_Backup(t *testing.T) {
	for name, goOn := range map[string]bool{"from a newer checkpoint": false, "from the backup": true} {
		t.Run(name, func(t *testing.T) {
			c, _, target := sinkCluster(t, nil)
			scenario.SinkBackup(t, c, harness.FlusherConfig{StateBackend: "filesystem"}, target, goOn)
		})
	}
}

func TestSink_Redirect(t *testing.T) {
	c, b, target := sinkCluster(t, nil)
	c.Until("the newest cluster version", func() error { return atVersion(c, 3) })
	second := target
	second.Topic, second.Read = "second", func() ([]harness.Output, error) { return b.Records("second"), nil }
	scenario.SinkRedirect(t, c, harness.FlusherConfig{Directory: c.CheckpointDir("sink")}, target, second, b.SetAway)
}

func TestSink_TakeOver(t *testing.T) {
	for _, backend := range []string{"memory", "filesystem"} {
		t.Run(backend, func(t *testing.T) {
			c, b, target := sinkCluster(t, nil)
			c.Until("the newest cluster version", func() error { return atVersion(c, coordinator.MaxVersion) })
			scenario.SinkTakeOver(t, c, harness.FlusherConfig{StateBackend: backend, Directory: c.CheckpointDir("sink"), InlineThreshold: 1}, target, b.SetAway)
		})
	}
}
