package nodes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/internal/require"
)

// What was allowed once is a flag of every node that any program starts later.
func TestAllow_IsKeptForLaterStarts(t *testing.T) {
	c := cluster(t, 1, "serve")
	if added, err := c.Allow("s3://bucket/savepoints"); err != nil || len(added) != 1 {
		t.Fatalf("%v, %v", added, err)
	}
	if added, err := c.Allow("s3://bucket/savepoints", c.SavepointDir()); err != nil || len(added) != 0 {
		t.Fatalf("again: %v, %v", added, err)
	}
	again, err := Open(c.Dir())
	require.NoError(t, err)
	args, err := again.rootArgs()
	want := []string{"--storage-allowed-roots", "file://" + c.Dir() + "/savepoints,file://" + c.Dir() + "/checkpoints,s3://bucket/savepoints"}
	if err != nil || !slices.Equal(args, want) {
		t.Fatalf("%v, %v; want %v", args, err, want)
	}
	if info, err := os.Stat(filepath.Join(c.Dir(), "savepoints")); err != nil || !info.IsDir() {
		t.Errorf("a root must be there when a node starts: %v", err)
	}
	start(t, c)
}

// A root that no node takes must not get into the file: the cluster would never start again.
func TestAllow_RefusesWhatNoNodeTakes(t *testing.T) {
	c := cluster(t, 1, "serve")
	for _, url := range []string{"file:///a,b", "/no/scheme", "file:///a/../b", "s3://user@bucket/x"} {
		if _, err := c.Allow("file:///fine", url); exit.CodeOf(err) != exit.Usage {
			t.Errorf("%s: %v", url, err)
		}
	}
	if len(c.roots) != 0 {
		t.Errorf("allowed: %v", c.roots)
	}
}

// A cluster whose path has a comma gets no directory for savepoints, and starts.
func TestSavepointDir_OfAPathThatIsNoURL(t *testing.T) {
	c, err := Create(filepath.Join(t.TempDir(), "a,b"), 1, 0, "")
	require.NoError(t, err)
	if args, err := c.rootArgs(); err != nil || len(args) != 0 || c.SavepointDir() != "" {
		t.Errorf("%v, %v, %q", args, err, c.SavepointDir())
	}
	if !strings.Contains(c.Dir(), ",") {
		t.Error("the test is about a comma")
	}
}

func TestHardLinks_AreOnlyADefault(t *testing.T) {
	const variable = "HOLDFAST_STATE_HARD_LINKS"
	c := cluster(t, 1, "serve")
	links := func() bool { return slices.Contains(c.defaultsEnv(), variable+"=true") }
	if links() {
		t.Error("the nodes of a cluster get hard links unasked")
	}
	c.HardLinks = true
	if !links() {
		t.Error("a private node gets no hard links")
	}
	t.Setenv(variable, "false")
	if links() {
		t.Error("the user's setting is overridden")
	}
}
