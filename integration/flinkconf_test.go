//go:build full

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// TestFlinkConf_StartsAJob takes configuration files of Flink whole: a node starts on each, and
// a program gets its backend, its directories and its checkpoints from it.
func TestFlinkConf_StartsAJob(t *testing.T) {
	for name, backend := range map[string]string{
		"standalone-flat": "rocksdb", "standalone-nested": "rocksdb", "operator-flat": "filesystem",
		"operator-nested": "filesystem", "emr-flat": "filesystem", "emr-nested": "filesystem",
	} {
		t.Run(name, func(t *testing.T) {
			file, dir := flinkConf(t, name)
			read := config.Load(config.Sources{File: file})
			require.NoError(t, read.Err())
			if len(read.Notes) == 0 {
				t.Error("nothing is said of the keys without effect")
			}
			c := harness.InProcess(t, harness.Options{Size: 1, Tune: func(_ harness.Node, cfg *daemon.Config) {
				own := *cfg
				*cfg = daemon.FromConfig(read.Config)
				cfg.DataDir, cfg.Name, cfg.Listen, cfg.Advertise, cfg.PeerListen, cfg.PeerAdvertise = own.DataDir, own.Name, own.Listen, own.Advertise, own.PeerListen, own.PeerAdvertise
				cfg.InitialCluster, cfg.MetricsListen, cfg.TLS, cfg.Raft, cfg.Logger = own.InitialCluster, own.MetricsListen, own.TLS, own.Raft, own.Logger
			}})
			feed := harness.NewFeed(t, 1, 20)
			job := feed.Operator(name)
			job.Configured = true
			program := harness.StartOperator(t, job, c.Addresses(), config.FileVariable+"="+file)
			feed.Produce(200)
			c.Until("a completed checkpoint in the directory of the file", func() error {
				if files, err := filepath.Glob(filepath.Join(dir, "checkpoints", "*", "chk-*")); err != nil || len(files) == 0 {
					return fmt.Errorf("%v, %w", files, err)
				}
				return nil
			})
			if got := c.MustDescribe(name).GetSpec().GetStateBackend().GetName(); got != backend {
				t.Errorf("the backend is %s, want %s", got, backend)
			}
			if log := program.Log(); !strings.Contains(log, "of Flink, without effect here") {
				t.Errorf("the program says nothing of the keys without effect:\n%s", log)
			}
		})
	}
}

// flinkConf returns a file of testdata/flinkconf with directories of the test's own.
func flinkConf(t *testing.T, name string) (file, dir string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "flinkconf", name+".yaml"))
	require.NoError(t, err)
	dir = t.TempDir()
	for _, d := range []string{"checkpoints", "savepoints"} {
		require.NoError(t, os.Mkdir(filepath.Join(dir, d), 0o755))
	}
	file = filepath.Join(dir, "conf.yaml")
	require.NoError(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(text), "DIR", dir)), 0o600))
	return file, dir
}
