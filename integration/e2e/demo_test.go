package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// TestDemo_NeedsOnlyTheNode runs the demo as who installed holdfast and holdfastd does: nothing
// else is beside them or in PATH.
func TestDemo_NeedsOnlyTheNode(t *testing.T) {
	bin := harness.RequireEnv(t, harness.EnvBin)[0]
	dir := t.TempDir()
	for _, name := range []string{"holdfast", "holdfastd"} {
		copyProgram(t, filepath.Join(bin, name), filepath.Join(dir, name))
	}
	t.Setenv("PATH", t.TempDir())
	t.Setenv("HOLDFAST_EXAMPLE_CHECKPOINT", "")
	t.Setenv("HOLDFASTD", "")
	cmd := exec.Command(filepath.Join(dir, "holdfast"), "demo")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("holdfast demo: %v\n%s", err, out)
	}
	lines := bytes.Split(bytes.TrimSpace(out), []byte("\n"))
	var r struct {
		Demo          string
		Records       int
		Lost          int
		DoubleCounted int `json:"double_counted"`
	}
	if err := json.Unmarshal(lines[len(lines)-1], &r); err != nil {
		t.Fatalf("the last line is no result: %v\n%s", err, out)
	}
	if r.Demo != "ok" || r.Records == 0 || r.Lost != 0 || r.DoubleCounted != 0 {
		t.Errorf("%+v", r)
	}
}

func copyProgram(t *testing.T, from, to string) {
	t.Helper()
	in, err := os.Open(from)
	require.NoError(t, err)
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY, 0o755)
	require.NoError(t, err)
	if _, err := io.Copy(out, in); err != nil {
		t.Fatal(err)
	}
	require.NoError(t, out.Close())
}
