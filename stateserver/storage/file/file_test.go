package file_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/file"
	"github.com/holdfast-io/holdfast/stateserver/storage/storagetest"
)

func registry(t *testing.T, roots ...string) *storage.Registry {
	t.Helper()
	r, err := storage.ParseRoots(roots)
	require.NoError(t, err)
	return storage.NewRegistry(r, map[string]storage.Scheme{"file": file.Scheme{}})
}

func open(t *testing.T, root, dir string) storage.Storage {
	t.Helper()
	s, err := registry(t, "file://"+root).Open(t.Context(), "file://"+dir)
	require.NoError(t, err)
	return s
}

func TestFile_Suite(t *testing.T) {
	storagetest.Run(t, storagetest.Config{
		Open: func(t *testing.T) storage.Storage {
			root := t.TempDir()
			return open(t, root, root+"/jobs/one")
		},
		Reopen: func(t *testing.T, s storage.Storage) storage.Storage {
			dir := strings.TrimPrefix(s.URL(), "file://")
			return open(t, filepath.Dir(filepath.Dir(dir)), dir)
		},
		Large: 8 << 20,
	})
}

// The root itself as the directory.
func TestFile_SuiteAtTheRoot(t *testing.T) {
	storagetest.Run(t, storagetest.Config{
		Open: func(t *testing.T) storage.Storage { d := t.TempDir(); return open(t, d, d) },
		Reopen: func(t *testing.T, s storage.Storage) storage.Storage {
			d := strings.TrimPrefix(s.URL(), "file://")
			return open(t, d, d)
		},
		Large: 1 << 20,
	})
}

func TestFile_RootsHold(t *testing.T) {
	base := t.TempDir()
	mk := func(dir string) string {
		t.Helper()
		dir = filepath.Join(base, dir)
		require.NoError(t, os.MkdirAll(dir, 0o700))
		return dir
	}
	link := func(to, name string) {
		t.Helper()
		require.NoError(t, os.Symlink(to, filepath.Join(base, name)))
	}
	root := mk("root")
	mk("root/inside/deep")
	outside := mk("outside")
	link(outside, "root/absolute")
	link("../outside", "root/relative")
	link("../nowhere", "root/dangling")
	link("inside", "root/within")
	link("root", "linked-root")
	require.NoError(t, os.WriteFile(filepath.Join(root, "plain"), nil, 0o600))
	const leads = "leads out of the allowed root"
	for _, c := range []struct {
		name, dir string
		kind      error
		text      string
	}{
		{"the root", root, nil, ""},
		{"below", root + "/new/dir", nil, ""},
		{"a slash at the end", root + "/new/", nil, ""},
		{"a link that stays inside", root + "/within/deep", nil, ""},
		{"the root by a link", base + "/linked-root/x", storage.ErrRefused, "is not below an allowed root"},
		{"outside", outside, storage.ErrRefused, "is not below an allowed root (file://" + root + "); choose a directory below such a root, or add a root to storage.allowed-roots"},
		{"a prefix of bytes, not of elements", root + "-other", storage.ErrRefused, "is not below an allowed root"},
		{"dots", root + "/../outside", storage.ErrInvalidName, `has the element ".."`},
		{"dots in the middle", root + "/a/../../outside", storage.ErrInvalidName, `has the element ".."`},
		{"encoded dots", root + "/%2e%2e/outside", storage.ErrInvalidName, `has the character '%'`},
		{"an empty element", root + "//x", storage.ErrInvalidName, "has an empty element"},
		{"an absolute link out", root + "/absolute", storage.ErrRefused, leads},
		{"below an absolute link out", root + "/absolute/x/y", storage.ErrRefused, leads},
		{"a relative link out", root + "/relative/x", storage.ErrRefused, leads},
		{"a link to nothing", root + "/dangling/x", storage.ErrRefused, leads},
		{"a file", root + "/plain", storage.ErrInvalidName, "it is a file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := registry(t, "file://"+root).Open(t.Context(), "file://"+c.dir)
			if c.kind == nil {
				if err != nil {
					t.Fatalf("refused: %v", err)
				}
				defer s.Close()
				if err := storage.Probe(t.Context(), s); err != nil {
					t.Error(err)
				}
				return
			}
			if !errors.Is(err, c.kind) || !strings.Contains(err.Error(), c.text) {
				t.Errorf("error %v; want kind %q and %q", err, c.kind, c.text)
			}
		})
	}
	if entries, err := os.ReadDir(outside); err != nil || len(entries) > 0 {
		t.Errorf("outside of the root there are %v, %v", entries, err)
	}
}

// A link that is planted after the check leads nowhere either.
func TestFile_LinkPlantedLater(t *testing.T) {
	root, outside := t.TempDir(), t.TempDir()
	s := open(t, root, root+"/job")
	defer s.Close()
	storagetest.Write(t, s, "chk-1/f", nil)
	require.NoError(t, os.Symlink(outside, filepath.Join(root, "job", "chk-2")))
	_, err := s.Create(t.Context(), "chk-2/f")
	if !errors.Is(err, storage.ErrRefused) {
		t.Errorf("create behind a link out: %v", err)
	}
	if err := s.DeleteAll(t.Context(), "chk-2"); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(outside); err != nil {
		t.Errorf("deleting the link deleted what it names: %v", err)
	}
}

// A user's own command follows the user's links.
func TestFile_AnyRootFollowsLinks(t *testing.T) {
	base := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(base, "real"), 0o700))
	require.NoError(t, os.Symlink(filepath.Join(base, "real"), filepath.Join(base, "link")))
	any := storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"file": file.Scheme{}})
	s, err := any.Open(t.Context(), "file://"+base+"/link/new/dir")
	require.NoError(t, err)
	defer s.Close()
	storagetest.Write(t, s, "f", nil)
	if _, err := os.Stat(filepath.Join(base, "real", "new", "dir", "f")); err != nil {
		t.Error(err)
	}
}

func TestFile_MissingRootIsNotMade(t *testing.T) {
	root := filepath.Join(t.TempDir(), "mount")
	_, err := registry(t, "file://"+root).Open(t.Context(), "file://"+root+"/ckpt")
	want := "open the root file://" + root + ": no such file or directory; mount or create it on every node: Holdfast never creates a missing root"
	if !errors.Is(err, storage.ErrNotFound) || err.Error() != want {
		t.Errorf("error %v\nwant  %s", err, want)
	}
	if _, err := os.Stat(root); err == nil {
		t.Error("the root was made")
	}
}

func TestFile_HostIsRefused(t *testing.T) {
	_, err := registry(t, "file://host/x").Open(t.Context(), "file://host/x/y")
	if !errors.Is(err, storage.ErrInvalidName) || !strings.Contains(err.Error(), `names the host "host"; for a shared mount, write file:///x/y`) {
		t.Errorf("error %v", err)
	}
}

func TestFile_ReadOnlyDirectory(t *testing.T) {
	if os.Geteuid() == 0 {
		// Root may write everywhere; a file in the way of a directory is refused to
		// everybody.
		root := t.TempDir()
		s := open(t, root, root+"/job")
		defer s.Close()
		require.NoError(t, os.WriteFile(filepath.Join(root, "job"), nil, 0o600))
		if err := storage.Probe(t.Context(), s); err == nil || !strings.Contains(err.Error(), "probe of the checkpoint directory: write file://") {
			t.Errorf("probe: %v", err)
		}
		return
	}
	root := t.TempDir()
	require.NoError(t, os.Chmod(root, 0o500))
	s := open(t, root, root+"/job")
	defer s.Close()
	err := storage.Probe(t.Context(), s)
	if !errors.Is(err, storage.ErrAccessDenied) || !strings.Contains(err.Error(), "give the user that holdfastd runs as permission to write there") {
		t.Errorf("probe: %v", err)
	}
}

// What is no regular file is not shown.
func TestFile_OddEntries(t *testing.T) {
	root := t.TempDir()
	s := open(t, root, root)
	defer s.Close()
	storagetest.Write(t, s, "f", nil)
	require.NoError(t, os.Symlink("f", filepath.Join(root, "link")))
	require.NoError(t, os.WriteFile(filepath.Join(root, "an odd name"), []byte("x"), 0o600))
	for _, name := range []string{".nfs000000000123", ".snapshot/f"} { // of the file system
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), nil, 0o600))
	}
	all, err := storage.ListAll(t.Context(), s, "")
	if err != nil || len(all) != 2 {
		t.Errorf("list = %v, %v; want f and the odd name", all, err)
	}
	if n, err := s.DeleteUnfinished(t.Context(), "", time.Now().Add(time.Hour)); n != 0 || err != nil {
		t.Errorf("deleted %d, %v", n, err)
	}
}

// ending is a context that has ended once it was asked so many times.
type ending struct {
	context.Context
	asks int
}

func (e *ending) Err() error {
	e.asks--
	if e.asks < 0 {
		return context.Canceled
	}
	return nil
}

// A commit that was given up while the disk was silent leaves the place to who came after it.
func TestFile_CommitGivenUp(t *testing.T) {
	dir, err := storage.ParseLocation("file://" + t.TempDir())
	require.NoError(t, err)
	s, err := file.Scheme{}.Open(t.Context(), dir, dir)
	require.NoError(t, err)
	defer s.Close()
	w, err := s.Create(&ending{t.Context(), 2}, "f") // Create asks once, and Commit before the disk syncs
	require.NoError(t, err)
	if err := w.Commit(); !errors.Is(err, context.Canceled) {
		t.Errorf("committed after it was given up: %v", err)
	}
	if left, err := os.ReadDir(dir.Path); err != nil || len(left) > 0 {
		t.Errorf("it left %v, %v", left, err)
	}
}

func TestFile_GroupThatSharesADirectoryMayWriteBelowIt(t *testing.T) {
	for mode, shared := range map[os.FileMode]bool{os.ModeSetgid | 0o775: true, 0o775: false, os.ModeSetgid | 0o755: false} {
		root := t.TempDir()
		require.NoError(t, os.Chmod(root, mode))
		w, err := open(t, root, filepath.Join(root, "jobs")).Create(t.Context(), "job/shared/part")
		require.NoError(t, err)
		_ = w.Abort()
		for _, dir := range []string{"jobs", "jobs/job", "jobs/job/shared"} {
			if info, err := os.Stat(filepath.Join(root, dir)); err != nil {
				t.Error(err)
			} else if got := info.Mode()&0o020 != 0; got != shared {
				t.Errorf("below a directory with %v, %s has %v", mode, dir, info.Mode())
			}
		}
	}
}
