//go:build full

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// A newcomer's first hour: a cluster without --dir, and no address anywhere.
func TestLocalCluster_NeedsNoAddressAndNoDirectory(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	b, home := sharedBroker(t), t.TempDir()
	l := &local{
		t: t, dir: filepath.Join(home, "holdfast", "local"), home: home, logs: filepath.Join(home, "logs"),
		anywhere: true,
	}
	harness.Guard(t, filepath.Join(l.dir, "cluster.json"), l.dir)
	t.Cleanup(func() { l.must("cluster", "stop", "--dir", l.dir) })
	topic := b.topic(1)
	l.must("cluster", "start")
	program := []string{"-checkpoint-enable", "-checkpoint-interval", "200", "-auto-offset-reset", "earliest"}
	first := l.startExample(b, "local", topic, nil, program...)
	b.produce(topic, "a", "b")
	l.waitPrinted("local", 0, printed{"a", 1}, printed{"b", 2})
	l.waitPosition("local", 2)
	if got := l.must("describe", "local"); !strings.Contains(got, "rocksdb") {
		t.Errorf("the job is not on rocksdb: %s", got)
	}

	l.must("node", "kill", "n1")
	l.must("node", "start", "n1")
	if got := l.must("logs", "local"); !strings.Contains(got, "(b,2)") {
		t.Errorf("logs: %s", got)
	}

	// Ctrl-C: the job waits for a process, and says so.
	if err := first.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	<-first.Done()
	if got := l.must("list"); !strings.Contains(got, "WAITING") || !strings.Contains(got, "holdfast run -- PROGRAM") {
		t.Errorf("after Ctrl-C: %s", got)
	}
	second := l.startExample(b, "local", topic, nil, program...)
	l.waitStatus("local", "RUNNING")

	// No directory is named: the cluster has one of its own.
	l.must("stop", "local")
	<-second.Done()
	saved, err := filepath.Glob(filepath.Join(l.dir, "savepoints", "savepoint-*"))
	if err != nil || len(saved) != 1 {
		t.Fatalf("savepoints: %v, %v", saved, err)
	}
	l.must("cluster", "stop")
	if _, err := os.Stat(filepath.Join(home, "holdfast", "local.json")); !os.IsNotExist(err) {
		t.Errorf("the current cluster after stop: %v", err)
	}
	l.must("cluster", "start")
	if got := l.must("list", "--all"); !strings.Contains(got, "FINISHED") {
		t.Errorf("after a restart: %s", got)
	}
	l.must("verify", saved[0])
}
