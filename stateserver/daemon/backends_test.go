package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// TestStart_EmptiesStateDirectory: a node that starts removes what an earlier process
// left of its working state, and nothing else of what the user has beside it.
func TestStart_EmptiesStateDirectory(t *testing.T) {
	dir, data := t.TempDir(), t.TempDir()
	inData := func(c *Config) { c.DataDir = data }
	require.NoError(t, startNode(t, inData).Close())
	theirs := filepath.Join(dir, "rocksdb", "file")
	left := []string{filepath.Join(dir, "holdfast-state", "rocksdb", "file"), filepath.Join(data, "state", "rocksdb", "file")}
	for _, f := range append(left, theirs) {
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(f), 0o700), os.WriteFile(f, nil, 0o600)))
	}
	startNode(t, func(c *Config) { c.StateDir = dir })
	startNode(t, inData)
	for _, f := range left {
		if _, err := os.Stat(f); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s is there still: %v", f, err)
		}
	}
	if _, err := os.Stat(theirs); err != nil {
		t.Errorf("what was not the node's: %v", err)
	}
}

// A node deletes only the directories of its backends and its spool, and not through a symbolic link.
func TestStart_LeavesFilesOfOthersInStateDirectory(t *testing.T) {
	dir, elsewhere := t.TempDir(), t.TempDir()
	state := filepath.Join(dir, "holdfast-state")
	theirs := []string{filepath.Join(state, "checkpoints", "file"), filepath.Join(state, "notes"), filepath.Join(elsewhere, "rocksdb", "file")}
	for _, f := range theirs {
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(f), 0o700), os.WriteFile(f, nil, 0o600)))
	}
	linked := filepath.Join(dir, "linked")
	require.NoError(t, errors.Join(os.Symlink(elsewhere, filepath.Join(state, "rocksdb")), os.Symlink(elsewhere, filepath.Join(state, "sink.spool")), os.Symlink(elsewhere, linked)))
	startNode(t, func(c *Config) { c.StateDir = dir })
	for _, f := range theirs {
		if _, err := os.Stat(f); err != nil {
			t.Errorf("a file of somebody else: %v", err)
		}
	}
	for path, want := range map[string]string{state: "another node keeps its working state", linked: "is a symbolic link"} {
		if _, err := lockStateDir(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("a second node in %s: %v", path, err)
		}
	}
}
