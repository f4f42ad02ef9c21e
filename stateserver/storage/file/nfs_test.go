package file

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// A deleted file that an NFS client keeps for its readers stays, and is no error.
func TestDeleteAll_LeavesOpenOnes(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	require.NoError(t, err)
	defer root.Close()
	f := &files{root: root}
	add := func(name string) {
		t.Helper()
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	add("chk-1/output/.nfs0001")
	add("chk-1/1-1-1-a")
	require.NoError(t, f.DeleteAll(t.Context(), "chk-1"))
	if left, err := filepath.Glob(filepath.Join(dir, "chk-1", "*")); err != nil || len(left) != 1 || filepath.Base(left[0]) != "output" {
		t.Errorf("%v are left (%v)", left, err)
	}
}

// After a server was replaced every call by the old handle fails; the next one has a new
// handle.
func TestMount_StaleHandle(t *testing.T) {
	root := storage.Location{Scheme: "file", Path: t.TempDir()}
	m := &mount{root: root, dir: root}
	defer m.Close()
	before, err := m.now()
	require.NoError(t, err)
	if again, err := m.now(); again != before || err != nil {
		t.Errorf("a good handle is opened again: %v", err)
	}
	err = m.met(before, before.wrap("read", "f", &os.PathError{Op: "read", Path: "f", Err: syscall.ESTALE}))
	if err == nil || storage.Permanent(err) {
		t.Errorf("a stale handle: %v", err)
	}
	if after, err := m.now(); after == before || err != nil {
		t.Errorf("a stale handle is used again: %v", err)
	}
}
