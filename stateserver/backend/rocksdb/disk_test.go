package rocksdb

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

func TestEvict_RemovesCopiesAndSparesOpenSnapshots(t *testing.T) {
	b, files := newBackend(t), newStorage()
	closed, open := openState(t, b, "a", testSpace()), openState(t, b, "b", testSpace())
	apply(t, closed, section(stBytes).put("closed", "1"))
	apply(t, open, section(stBytes).put("open", "2"))
	left := files.write(t, closed, 1, nil, true)
	require.NoError(t, closed.Close())
	base := files.write(t, open, 1, nil, true)
	snap, err := open.Cut(2)
	require.NoError(t, err)
	b.Evict()
	base = files.finish(t, snap, 2, base, true)
	b.Evict()
	for _, pattern := range []string{"kept/*", "b-*/chk-*"} {
		if copies, _ := filepath.Glob(filepath.Join(b.dir, pattern)); len(copies) > 0 {
			t.Errorf("%v are left", copies)
		}
	}
	next := files.write(t, open, 3, base, true)
	if !next.Handles[0].Shared {
		t.Errorf("the next checkpoint wrote %s again", next.Handles[0].Name)
	}
	if got := readAll(t, b, files, next.Handles)[stBytes]["open"] + readAll(t, b, files, left.Handles)[stBytes]["closed"]; got != "21" {
		t.Errorf("the checkpoints have %q", got)
	}
}

func TestDownloads_AskForRoom(t *testing.T) {
	files := newStorage()
	first := openState(t, newBackend(t), "a", testSpace())
	apply(t, first, section(stBytes).put("key", "value"))
	handles := files.write(t, first, 1, nil, false).Handles

	full, dir := errors.New("no room"), t.TempDir()
	b, err := New(backend.Env{Dir: dir, Room: func(context.Context, int) error { return full }})
	require.NoError(t, err)
	defer b.Close()
	spec := backend.Spec{Name: "b", Space: testSpace(), Room: func(int) error { return full }}
	if _, err := b.ReadSnapshot(t.Context(), spec, files, handles); !errors.Is(err, full) {
		t.Errorf("ReadSnapshot: got %v, want %v", err, full)
	}
	s, err := b.Open(t.Context(), spec)
	require.NoError(t, err)
	if err := s.Restore(t.Context(), files, handles); !errors.Is(err, full) {
		t.Errorf("Restore: got %v, want %v", err, full)
	}
	require.NoError(t, s.Close())
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%v are left, %v", left, err)
	}
}
