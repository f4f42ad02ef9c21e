//go:build full

package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// takePorts listens on all ports of the stopped cluster in dir, until the test ends.
func takePorts(t *testing.T, dir string) {
	t.Helper()
	for _, address := range regexp.MustCompile(`127\.0\.0\.1:\d+`).FindAllString(readText(t, dir, "cluster.json"), -1) {
		if l, err := net.Listen("tcp", address); err == nil { // otherwise it is taken already
			t.Cleanup(func() { l.Close() })
		}
	}
}

func TestLocalCluster_StartsOnOtherPortsWithItsState(t *testing.T) {
	t.Parallel()
	c := newWordCounter(t)
	run := c.supervise(c.pythonProgram())
	c.b.produce(c.topic, "kelp", "kelp")
	c.waitPosition("words", 2)
	require.NoError(t, run.Signal(syscall.SIGINT))
	<-run.Done()

	copied := filepath.Join(c.work, "copy")
	c.must("cluster", "stop")
	runTool(t, nil, "cp", "-r", c.dir, copied)
	c.must("cluster", "start", "--dir", c.dir)
	if _, errs, code := c.run("cluster", "start", "--dir", copied); code != 5 || !strings.Contains(errs, "from another copy") {
		c.run("cluster", "stop", "--dir", copied)
		t.Fatalf("a copy of a running cluster starts with the exit code %d: %s", code, errs)
	}

	c.must("cluster", "stop")
	takePorts(t, c.dir)
	if _, errs, code := c.run("cluster", "start", "--dir", c.dir); code != 0 || strings.Count(errs, "another program is using") != 6 {
		t.Fatalf("cluster start exits with %d, want six moved ports: %s", code, errs)
	}
	var killed struct{ Killed string }
	require.NoError(t, json.Unmarshal([]byte(c.must("node", "kill", "leader", "-o", "json")), &killed))
	takePorts(t, c.dir)
	c.must("node", "start", killed.Killed)
	c.supervise(c.pythonProgram())
	c.b.produce(c.topic, "kelp")
	harness.Until(t, "the old count to continue on a healthy cluster", func() error {
		out, _, _ := c.run("state", "list", "words")
		if status, _, code := c.run("cluster", "status", "--check"); code != 0 || !regexp.MustCompile(`kelp +3`).MatchString(out) {
			return fmt.Errorf("%s%s", out, status)
		}
		return nil
	})
}

func TestLocalRun_StartsOnOtherPortsWithItsState(t *testing.T) {
	t.Parallel()
	root, work := harness.ModuleRoot(t), t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(work, "in"), 0o755))
	writeText(t, filepath.Join(work, "count.py"), `import holdfast as hf

@hf.stateful(count=hf.ValueStateDescriptor("count", int, default=0))
def counter(row, count):
    count.update(count.value() + 1)
    yield f"({row['word']},{count.value()})"

env = hf.StreamExecutionEnvironment()
env.from_source(hf.FileSource("in/*.jsonl", hf.Json()), uid="in").key_by(lambda row: row["word"]).flat_map(counter, uid="counter").print()
env.execute("count")
`)
	for n := 1; n <= 2; n++ {
		writeText(t, filepath.Join(work, "in", fmt.Sprintf("%d.jsonl", n)), `{"word": "kelp"}`+"\n")
		cmd := exec.CommandContext(t.Context(), harness.Binary(t, "holdfast"), "run", "--local", "--", filepath.Join(root, "build/venv-python/bin/python"), "count.py")
		cmd.Dir = work
		cmd.Env = append(os.Environ(), "PYTHONPATH="+pythonClient(root), "XDG_CONFIG_HOME="+t.TempDir(), "XDG_DATA_HOME="+t.TempDir())
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), fmt.Sprintf("(kelp,%d)", n)) {
			t.Fatalf("run %d ends with %v, want the count %d:\n%s", n, err, n, out)
		}
		takePorts(t, filepath.Join(work, ".holdfast", "local"))
	}
}
