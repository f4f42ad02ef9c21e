package rocksdb

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// Rule F20.
func TestYield_PausesCompactionsButNoFlush(t *testing.T) {
	var calls atomic.Int64
	opened, err := newBackend(t).Open(t.Context(), backend.Spec{Name: "a", Space: testSpace(), Yield: func() { calls.Add(1) }})
	require.NoError(t, err)
	s, files, r := opened.(*State), newStorage(), rand.New(rand.NewPCG(1, 2))
	defer s.Close()
	for checkpoint := range uint64(2) {
		puts(t, s, map[string]string{}, r, 100, 100)
		files.write(t, s, checkpoint+1, nil, false)
	}
	byFlushes := calls.Load()
	require.NoError(t, compactAll(s))
	if byFlushes > 0 || calls.Load() == 0 {
		t.Errorf("flushes yielded %d times, and the compaction %d times", byFlushes, calls.Load()-byFlushes)
	}
}

// pacedDisk counts the calls that send a part of a file to the disk.
type pacedDisk struct {
	vfs.FS
	calls atomic.Int64
}

type pacedFile struct {
	vfs.File
	d *pacedDisk
}

func (d *pacedDisk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, c)
	return pacedFile{f, d}, err
}

func (f pacedFile) SyncTo(int64) (bool, error) {
	f.d.calls.Add(1)
	return false, nil
}

// Rule F19.
func TestTables_OnlyLargeOnesWaitForTheDisk(t *testing.T) {
	b := newBackend(t)
	disk := &pacedDisk{FS: b.fs}
	b.fs = disk
	s, r := openState(t, b, "a", testSpace()), rand.New(rand.NewPCG(1, 2))
	for _, keys := range []int{1000, 200_000} {
		puts(t, s, map[string]string{}, r, keys, keys)
		require.NoError(t, compactAll(s))
		if n := disk.calls.Load(); n > 0 != (keys > 1000) {
			t.Errorf("the tables of %d keys waited %d times", keys, n)
		}
	}
}

func TestCheckpoints_MetaDoesNotGrowWithTheirNumber(t *testing.T) {
	s, files, r := openState(t, newBackend(t), "a", testSpace()), newStorage(), rand.New(rand.NewPCG(1, 2))
	for checkpoint := range uint64(200) {
		puts(t, s, map[string]string{}, r, 100, 10)
		handles := files.write(t, s, checkpoint+1, nil, false).Handles
		if size := handles[len(handles)-1].Size; size > 16<<10 {
			t.Fatalf("META has %d bytes after %d checkpoints", size, checkpoint)
		}
	}
}
