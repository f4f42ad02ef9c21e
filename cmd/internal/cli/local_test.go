package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/internal/require"
)

// localCommands lets `cluster start` start fake nodes, which end with the test.
func localCommands(t *testing.T, dirs ...string) {
	t.Helper()
	hermetic(t)
	t.Setenv(childEnv, "holdfastd")
	t.Setenv("HOLDFASTD", os.Args[0])
	t.Cleanup(func() {
		for _, dir := range dirs {
			if code, _, stderr := line(t, "cluster stop --hard --dir "+dir); code != exit.OK {
				t.Errorf("%d, %s", code, stderr)
			}
		}
	})
}

func TestClusterStart_IsTheCurrentOneWithoutAnyAddress(t *testing.T) {
	data := t.TempDir()
	localCommands(t, filepath.Join(data, "holdfast", "local"))
	t.Setenv("XDG_DATA_HOME", data)
	// A TLS variable of another cluster must not get in the way.
	t.Setenv("HOLDFAST_TLS_CA_FILE", "/elsewhere/ca.crt")
	if got := mustLine(t, "cluster start --nodes 2"); !strings.Contains(got, "The cluster is in "+filepath.Join(data, "holdfast", "local")) {
		t.Fatalf("%s", got)
	}
	if got := mustLine(t, "list"); !strings.Contains(got, "counts") {
		t.Errorf("list: %s", got)
	}
	if got := mustLine(t, "context show"); !strings.Contains(got, "of the local cluster in "+data) {
		t.Errorf("%s", got)
	}
	mustLine(t, "node kill n1")
	if got := mustLine(t, "cluster status"); !strings.Contains(got, "n1    stopped") || !strings.Contains(got, "holdfast node start n1 --dir "+data) {
		t.Errorf("%s", got)
	}
	// Without --dir and --nodes it is the same cluster again.
	if got := mustLine(t, "cluster start"); !strings.Contains(got, "started") || !strings.Contains(got, "already running") {
		t.Errorf("%s", got)
	}
	mustLine(t, "node kill n1")
	mustLine(t, "node kill n2")
	if code, stdout, stderr := line(t, "cluster status"); code != exit.Unavailable || !strings.Contains(stdout, "n2    stopped") || !strings.Contains(stderr, "`holdfast cluster start` starts them") {
		t.Errorf("all nodes dead: %d, %s%s", code, stdout, stderr)
	}
	if code, _, stderr := line(t, "cluster status --dir "+filepath.Join(data, "holdfast", "local")); code != exit.OK {
		t.Errorf("with --dir a look is a look: %d, %s", code, stderr)
	}
	if code, _, stderr := line(t, "list --timeout 10ms"); code != exit.Unavailable || !strings.Contains(stderr, "of the local cluster in") || !strings.Contains(stderr, "; `holdfast cluster start` starts its nodes") {
		t.Errorf("%d, %s", code, stderr)
	}
	mustLine(t, "cluster stop")
	if l, err := contexts.LoadLocal(); l != nil || err != nil {
		t.Errorf("after stop: %v, %v", l, err)
	}
	if code, _, stderr := line(t, "cluster stop"); code != exit.Usage || !strings.Contains(stderr, "with --dir") {
		t.Errorf("%d, %s", code, stderr)
	}
}

func TestNodeKill_TheLeader(t *testing.T) {
	dir := t.TempDir()
	localCommands(t, dir)
	mustLine(t, "cluster start --nodes 1 --dir "+dir)
	if got := mustLine(t, "node kill leader"); !strings.HasPrefix(got, "killed n1 (pid ") {
		t.Errorf("the command prints %q, want the name of the killed leader", got)
	}
	if code, _, stderr := line(t, "node kill leader"); code != exit.Unavailable || !strings.Contains(stderr, "no node is running") {
		t.Errorf("without a node: %d, %s", code, stderr)
	}
	if code, _, stderr := line(t, "node start leader"); code != exit.Usage || !strings.Contains(stderr, "give its name") {
		t.Errorf("node start leader: %d, %s", code, stderr)
	}
}

// What was chosen last counts, and `cluster stop` gives back what was there before.
func TestClusterStart_AndTheCurrentContext(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	localCommands(t, dir, other)
	current := func() string {
		t.Helper()
		for l := range strings.Lines(mustLine(t, "context show")) {
			if text, ok := strings.CutPrefix(l, "origin"); ok {
				return strings.TrimSpace(text)
			}
		}
		return ""
	}
	mustLine(t, "context add prod --address 127.0.0.1:1")
	mustLine(t, "context add dev --address 127.0.0.1:2")
	mustLine(t, "cluster start --nodes 1 --dir "+dir)
	if got := current(); got != "of the local cluster in "+dir {
		t.Errorf("after start: %s", got)
	}
	mustLine(t, "context use dev")
	if got := current(); got != "of the current context dev" {
		t.Errorf("after use: %s", got)
	}
	// The nodes of the local cluster are still those that a command about nodes means.
	mustLine(t, "node kill n1")
	mustLine(t, "cluster stop")
	if got := current(); got != "of the current context dev" {
		t.Errorf("stop took away what was chosen since: %s", got)
	}
	mustLine(t, "cluster start --nodes 1 --dir "+dir)
	mustLine(t, "cluster start --nodes 1 --dir "+other)
	mustLine(t, "cluster stop --dir "+dir)
	if l, err := contexts.LoadLocal(); err != nil || l == nil || l.Dir != other {
		t.Errorf("stopping another cluster forgot the current one: %v, %v", l, err)
	}
	mustLine(t, "cluster stop")
	if got := current(); got != "of the current context dev" {
		t.Errorf("after stop: %s", got)
	}
}

func TestClusterStart_AllowedRoots(t *testing.T) {
	dir := t.TempDir()
	localCommands(t, dir)
	t.Setenv("HOLDFAST_STORAGE_ALLOWED_ROOTS", "s3://bucket/from-environment")
	if code, _, stderr := line(t, "cluster start --nodes 1 --allowed-root ./not-there --dir "+dir); code != exit.Usage || !strings.Contains(stderr, "is not a directory; create it first") {
		t.Errorf("%d, %s", code, stderr)
	}
	mustLine(t, "cluster start --nodes 1 --allowed-root "+t.TempDir()+" --allowed-root hdfs://namenode:8020/sp --dir "+dir)
	raw, err := os.ReadFile(filepath.Join(dir, "cluster.json"))
	for _, want := range []string{"s3://bucket/from-environment", "hdfs://namenode:8020/sp", "file:///"} {
		if err != nil || !strings.Contains(string(raw), want) {
			t.Errorf("no %s in %s, %v", want, raw, err)
		}
	}
}

// A directory that the nodes refuse must not keep them from starting later.
func TestClusterStart_ForgetsARootThatNodesRefuse(t *testing.T) {
	dir := t.TempDir()
	localCommands(t, dir)
	t.Setenv(childEnv, "fail")
	if code, _, stderr := line(t, "cluster start --nodes 1 --allowed-root ftp://host/sp --dir "+dir); code != exit.Failure || !strings.Contains(stderr, "node n1 has ended") {
		t.Errorf("%d, %s", code, stderr)
	}
	if raw, err := os.ReadFile(filepath.Join(dir, "cluster.json")); err != nil || strings.Contains(string(raw), "ftp") {
		t.Errorf("%s, %v", raw, err)
	}
	t.Setenv(childEnv, "holdfastd")
	mustLine(t, "cluster start")
	if code, _, stderr := line(t, "cluster start --nodes 2"); code != exit.Usage || !strings.Contains(stderr, "was made with --nodes 1, not 2; `holdfast cluster start --dir DIR` starts another cluster") {
		t.Errorf("%d, %s", code, stderr)
	}
}

// A savepoint without a directory goes where the local cluster allows one.
func TestSavepoint_OfALocalClusterNeedsNoDirectory(t *testing.T) {
	hermetic(t)
	f := startFake(t)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cluster.json"), []byte(`{"version":1,"nodes":[]}`), 0o600))
	if code, _, stderr := invoke(f, "savepoint", "counts"); code != exit.OK {
		t.Fatalf("%d, %s", code, stderr)
	}
	require.NoError(t, (&contexts.Local{Dir: dir, Addresses: []string{f.address}}).Save())
	mustLine(t, "savepoint counts")
	mustLine(t, "savepoint counts /mine")
	mustLine(t, "stop counts")
	if len(f.savepoints) != 3 || len(f.stops) != 1 {
		t.Fatalf("%d savepoints, %d stops", len(f.savepoints), len(f.stops))
	}
	own := "file://" + dir + "/savepoints"
	for i, want := range []string{"", own, "file:///mine"} {
		if got := f.savepoints[i].GetDirectory(); got != want {
			t.Errorf("savepoint %d into %q, want %q", i, got, want)
		}
	}
	if got := f.stops[0].GetDirectory(); got != own {
		t.Errorf("stop: %q", got)
	}
}
