package file_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/storagetest"
)

// replace puts an empty directory where another one was: who goes by the path cannot
// tell it from a file system that is mounted over it.
func replace(t *testing.T, root string) (hidden string) {
	t.Helper()
	hidden = root + "-hidden-below-the-mount"
	require.NoError(t, os.Rename(root, hidden))
	require.NoError(t, os.Mkdir(root, 0o700))
	return hidden
}

func exists(t *testing.T, elements ...string) bool {
	t.Helper()
	_, err := os.Stat(filepath.Join(elements...))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return err == nil
}

// A node that began before its mount was there uses the mount once it comes.
func TestFile_MountedLater(t *testing.T) {
	root := filepath.Join(t.TempDir(), "ckpt")
	require.NoError(t, os.Mkdir(root, 0o700))
	s := open(t, root, root+"/jobs")
	defer s.Close()
	storagetest.Write(t, s, "before", nil)
	w, err := s.Create(t.Context(), "during")
	require.NoError(t, err)

	hidden := replace(t, root)
	if err := w.Commit(); err == nil || storage.Permanent(err) || !strings.Contains(err.Error(), "another file system was mounted there meanwhile") {
		t.Errorf("a file that was begun below the mount: %v", err)
	}
	if exists(t, hidden, "jobs/during") {
		t.Error("a file was committed below the mount")
	}
	storagetest.Write(t, s, "after", nil)
	if !exists(t, root, "jobs/after") || exists(t, hidden, "jobs/after") {
		t.Error("a file went below the mount")
	}
	if _, err := s.Stat(t.Context(), "before"); !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("a file below the mount: %v", err)
	}
	if all, err := storage.ListAll(t.Context(), s, ""); err != nil || len(all) != 1 {
		t.Errorf("listed %v, %v", all, err)
	}
}

// A mount that is gone is not taken for the empty directory that it was over. A link
// stands for the path, as mounting takes rights.
func TestFile_MountGone(t *testing.T) {
	const mounted = "/dev/shm"
	if !exists(t, mounted) {
		t.Skip("there is no " + mounted)
	}
	root := filepath.Join(t.TempDir(), "ckpt")
	require.NoError(t, os.Symlink(mounted, root))
	s := open(t, root, root)
	defer s.Close()
	require.NoError(t, os.Remove(root))
	require.NoError(t, os.Mkdir(root, 0o700))
	_, err := s.Create(t.Context(), "f")
	if !errors.Is(err, storage.ErrUnavailable) || !strings.Contains(err.Error(), "the file system that was mounted there is gone; mount it again") {
		t.Errorf("create where a mount was: %v", err)
	}
	if _, err := registry(t, "file://"+root).Open(t.Context(), "file://"+root); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("open where a mount was: %v", err)
	}
	require.NoError(t, os.Remove(root))
	if _, err := s.Stat(t.Context(), "no-such-file"); !errors.Is(err, storage.ErrNotFound) || !strings.Contains(err.Error(), "open the root") {
		t.Errorf("stat where nothing is: %v", err)
	}
	require.NoError(t, os.Symlink(mounted, root))
	if _, err := s.Stat(t.Context(), "no-such-file-of-the-test"); !errors.Is(err, storage.ErrNotFound) || strings.Contains(err.Error(), "open the root") {
		t.Errorf("stat once it is back: %v", err)
	}
}
