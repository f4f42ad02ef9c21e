//go:build full

package integration

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func TestReleases_CountOnce(t *testing.T) {
	f := harness.NewFeed(t, 4, 50)
	first := f.Operator("releases")
	first.CheckpointMs, first.CoPartitioned, first.Slots, first.Generation = 300, true, 4, 1
	c := harness.InProcess(t, harness.Options{})
	scenario.Releases(t, c, first, f, []scenario.Release{
		{Name: "a fixed function"},
		{Name: "another interval", Change: func(cfg *harness.OperatorConfig) { cfg.CheckpointMs = 200 }},
		{Name: "four subtasks", Change: func(cfg *harness.OperatorConfig) { cfg.Parallelism = 4 }},
		{Name: "state on hosts", Change: func(cfg *harness.OperatorConfig) { cfg.StateBackend = "filesystem" }, KillLeader: true},
		{Name: "with a directory", Change: func(cfg *harness.OperatorConfig) { cfg.Directory = c.CheckpointDir("releases") }},
		{Name: "two subtasks", Change: func(cfg *harness.OperatorConfig) { cfg.Parallelism = 2 }},
		{Name: "rocksdb, incremental", Change: func(cfg *harness.OperatorConfig) { cfg.StateBackend, cfg.Incremental = "rocksdb", true }},
		{Name: "state in the log", Change: func(cfg *harness.OperatorConfig) { cfg.StateBackend, cfg.Incremental = "memory", false }, KillLeader: true},
	})
}

// Operator state needs checkpoints, so this job has none of it.
func TestReleases_WithoutCheckpoints(t *testing.T) {
	f := harness.NewFeed(t, 4, 50)
	first := f.Operator("without")
	first.CheckpointMs = 300
	scenario.Releases(t, harness.InProcess(t, harness.Options{}), first, f, []scenario.Release{
		{Name: "without checkpoints", Change: func(cfg *harness.OperatorConfig) { cfg.CheckpointMs, cfg.Directory = 0, "" }},
		{Name: "with them again", Change: func(cfg *harness.OperatorConfig) { cfg.CheckpointMs = 200 }},
		{Name: "on hosts without them", Change: func(cfg *harness.OperatorConfig) { cfg.CheckpointMs, cfg.StateBackend = 0, "filesystem" }},
		{Name: "in the log, with them", Change: func(cfg *harness.OperatorConfig) { cfg.CheckpointMs, cfg.StateBackend = 200, "memory" }},
	})
}

func TestReleases_FailedOneIsUndone(t *testing.T) {
	f := harness.NewFeed(t, 4, 50)
	cfg := f.Operator("undone")
	cfg.CheckpointMs, cfg.Restart = 300, "fixed-delay:1000:100"
	scenario.UndoneRelease(t, harness.InProcess(t, harness.Options{}), cfg, f)
}

func TestReleases_Odd(t *testing.T) {
	f := harness.NewFeed(t, 4, 50)
	cfg := f.Operator("odd")
	cfg.CheckpointMs = 300
	scenario.OddReleases(t, harness.InProcess(t, harness.Options{Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.TakeOverTimeout, cfg.StandByTime = 2*time.Second, 20*time.Second // clients that stand by ask every 5 to 15 s
	}}), cfg, f)
}
