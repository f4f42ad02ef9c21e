//go:build full

package languages

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// TestRubyExample_CountsOnce: clients/conformance/minimal.rb, which has no library of ours, loses nothing and writes nothing twice
// while it and its node are killed. It ends in order at SIGTERM, and with its job.
func TestRubyExample_CountsOnce(t *testing.T) {
	harness.RequireEnv(t, harness.EnvKafka, harness.EnvBin)
	root, stubs := harness.ModuleRoot(t), t.TempDir()
	script := filepath.Join(root, "clients", "conformance", "minimal.rb")
	text, err := os.ReadFile(script)
	if n := strings.Count(string(text), "\n"); err != nil || n > 150 {
		t.Fatalf("docs/internals/simple-mode.md promises at most 150 lines, and it has %d: %v", n, err)
	}
	if out, err := exec.Command(filepath.Join(root, "integration", "e2e", "languages", "ruby.sh"), stubs).CombinedOutput(); err != nil {
		t.Fatalf("ruby.sh: %v\n%s", err, out)
	}
	r := newRun(t)
	r.Env = append(r.Env, "HOLDFAST_JOB_NAME="+r.Job.Name)
	r.Job.Group = "" // it has none
	r.Program = chaos.Conformant("ruby", nil, r.Feed)
	r.Program.Args = func(j job.Job) []string { return []string{"-I", stubs, script, j.Bootstrap, j.Input, j.Output} }
	r.Start()
	r.Start()
	stop := r.Feed.Flow(1, 20*time.Millisecond)
	r.WaitRunning(1)
	r.Kill(chaos.Victims{Operators: 2, Hosts: 1}, 10_000, harness.Seed())
	stop()
	r.Conclude()

	if err := r.Operators[0].Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if status := r.Operators[0].WaitExit(t); status != 1 {
		t.Errorf("after SIGTERM it ended with status %d, want 1", status)
	}
	r.Operators = r.Operators[1:]
	r.WaitProgress()
	r.StopWithSavepoint()
}
