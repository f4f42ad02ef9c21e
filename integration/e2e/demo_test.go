//go:build full

package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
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

// runViewsDemo returns the lines and the exit code of the demo, and checks that it leaves nothing behind. If `interrupt` is set, the demo
// gets SIGINT after its first kill.
func runViewsDemo(t *testing.T, interrupt bool) (lines []string, code int) {
	harness.RequireEnv(t, harness.EnvBin)
	tmp, err := os.MkdirTemp("", "holdfast-views-") // the server's user cannot enter t.TempDir
	require.NoError(t, err)
	defer os.RemoveAll(tmp)
	require.NoError(t, os.Chmod(tmp, 0o755))
	cmd := exec.CommandContext(t.Context(), harness.Binary(t, "holdfast"), "demo", "views", "--postgres-bin", postgrestest.Programs(t))
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp, "PGOPTIONS=-c default_transaction_read_only=on") // the demo must ignore PGOPTIONS
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	for scanner := bufio.NewScanner(out); scanner.Scan(); {
		t.Log(scanner.Text())
		lines = append(lines, scanner.Text())
		if interrupt && strings.Contains(scanner.Text(), "SIGKILL") {
			require.NoError(t, cmd.Process.Signal(os.Interrupt))
		}
	}
	_ = cmd.Wait() // the caller checks the exit code
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("the demo leaves %v behind: %v", left, err)
	}
	address := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(fmt.Sprint(lines))
	if address == "" {
		t.Fatal("the demo has not started PostgreSQL")
	}
	if conn, err := net.Dial("tcp", address); err == nil {
		conn.Close()
		t.Errorf("PostgreSQL still listens on %s", address)
	}
	return lines, cmd.ProcessState.ExitCode()
}

func TestDemo_AViewEqualsItsQueryThroughKills(t *testing.T) {
	t.Parallel()
	lines, code := runViewsDemo(t, false)
	var r struct {
		Demo, View, Query string
		Transactions      int
		NodeKills         int `json:"node_kills"`
	}
	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &r))
	if code != 0 || r.Demo != "ok" || r.NodeKills != 2 || r.Transactions == 0 || r.View == "" || r.View != r.Query {
		t.Errorf("the demo exits with %d and %+v, want an equal view after two kills", code, r)
	}
	if !regexp.MustCompile(`de 300, fr 200, us 100.*INSERT.*de 350, fr 200, us 100`).MatchString(fmt.Sprint(lines)) {
		t.Error("the demo does not show how the first order changes the view")
	}
}

func TestDemo_InterruptedViewsLeaveNothing(t *testing.T) {
	t.Parallel()
	if _, code := runViewsDemo(t, true); code != 130 {
		t.Errorf("the interrupted demo exits with %d, want 130", code)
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
