package procs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestIs_AProcessThatExecutesAProgramRuns(t *testing.T) {
	done := filepath.Join(t.TempDir(), "done")
	p, err := Start(Spec{Path: os.Args[0], Args: []string{done}, Env: []string{childEnv + "=again", "LEFT=40"}, DieWithParent: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, End(p.Pid(), done, true, waitLimit)) }()
	for _, err = os.Stat(done); err != nil; _, err = os.Stat(done) {
		if !Is(p.Pid(), done) {
			t.Fatal("a process that executes itself again was taken for ended")
		}
	}
}
