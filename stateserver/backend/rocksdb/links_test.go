package rocksdb

import (
	"encoding/hex"
	"errors"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	filescheme "github.com/holdfast-io/holdfast/stateserver/storage/file"
)

// oneDisk is a state whose checkpoints are on the file system of its host.
type oneDisk struct {
	checkpointed
	dir         string
	directories *jobfiles.Directories
}

func newOneDisk(t *testing.T) (*oneDisk, *State) {
	d := &oneDisk{dir: t.TempDir(), checkpointed: checkpointed{t: t, writer: newHost(t, t.TempDir()), want: map[string]string{}, random: rand.New(rand.NewPCG(1, 2))}}
	d.directories = jobfiles.NewDirectories(storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"file": filescheme.Scheme{NoFsync: true}}))
	t.Cleanup(d.directories.Close)
	s := openState(t, d.writer.Backend, "a", testSpace())
	puts(t, s, d.want, d.random, someKeys, someKeys)
	require.NoError(t, compactAll(s))
	return d, s
}

func (d *oneDisk) filesOf(checkpoint uint64) *jobfiles.Files {
	config := &holdfastv1.CheckpointConfig{Storage: holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM, Directory: "file://" + d.dir, InlineThreshold: 20 << 10}
	files, err := d.directories.Files(d.t.Context(), "job", 1, config, 1, checkpoint)
	require.NoError(d.t, err)
	return files
}

func (d *oneDisk) checkpoint(s *State, n uint64, incremental bool) {
	cut, err := s.Cut(n)
	require.NoError(d.t, err)
	defer cut.Release()
	handles, err := cut.Write(d.t.Context(), d.filesOf(n), d.base, incremental)
	require.NoError(d.t, err)
	d.base = &backend.Base{ID: n, Handles: handles}
}

// restoreOn restores the checkpoint, waits until the host has all tables, and reads every key.
func (d *oneDisk) restoreOn(h *host) error {
	s := openState(d.t, h.Backend, "b", testSpace())
	defer s.Close()
	if err := s.Restore(d.t.Context(), d.filesOf(0), d.base.Handles); err != nil {
		return err
	}
	await.Until(d.t, time.Minute, "all tables", func() bool { return h.store.Usage().Missing == 0 })
	return d.read(s)
}

// expectStored checks how often the checkpoint's table is stored in all of the directories together.
func (d *oneDisk) expectStored(times int, dirs ...string) {
	d.t.Helper()
	inodes := map[uint64]bool{}
	for _, dir := range dirs {
		found := false
		require.NoError(d.t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
			var info syscall.Stat_t
			if syscall.Stat(path, &info) == nil && uint64(info.Size) == d.table().Size {
				inodes[info.Ino], found = true, true
			}
			return nil
		}))
		if !found {
			d.t.Errorf("%s lacks the table", dir)
		}
	}
	if len(inodes) != times {
		d.t.Errorf("the table is stored %d times, want %d", len(inodes), times)
	}
}

func TestLinks_StoreEachTableOnce(t *testing.T) {
	for _, incremental := range []bool{true, false} {
		d, s := newOneDisk(t)
		d.checkpoint(s, 1, incremental)
		d.expectStored(1, d.dir, d.writer.copies, s.dir)
		d.checkpoint(s, 2, incremental)
		d.writer.store.Evict(math.MaxInt64)
		d.expectStored(1, d.dir, d.writer.copies)
		require.NoError(t, s.Close())
		next := newHost(t, t.TempDir()) // it has no room for copies
		require.NoError(t, d.restoreOn(next))
		d.expectStored(1, d.dir, next.copies)
	}
}

func TestLinks_AreEvictedOnceTheCheckpointIsGone(t *testing.T) {
	d, s := newOneDisk(t)
	d.checkpoint(s, 1, true)
	require.NoError(t, errors.Join(s.Close(), os.RemoveAll(d.dir+"/job")))
	d.writer.store.Evict(math.MaxInt64)
	if u := d.writer.store.Usage(); u.Local > 0 {
		t.Errorf("%d bytes are left", u.Local)
	}
}

func TestLinks_EarlyUploads(t *testing.T) {
	d, s := newOneDisk(t)
	d.writer.earlyBytes = 1
	s.UploadEarly(d.filesOf(0).Early())
	puts(t, s, d.want, d.random, someKeys, 100)
	require.NoError(t, compactAll(s))
	await.Until(t, time.Minute, "an early upload", func() bool { return d.writer.store.Usage().Local > 0 })
	d.base = &backend.Base{}
	d.checkpoint(s, 1, true)
	if !strings.Contains(d.table().File, "early") {
		t.Fatalf("the checkpoint names %s", d.table().File)
	}
	d.expectStored(1, d.dir, d.writer.copies)
	require.NoError(t, d.restoreOn(newHost(t, t.TempDir())))
}

func TestLinks_TurnedOff(t *testing.T) {
	d, s := newOneDisk(t)
	d.checkpoint(s, 1, true)
	require.NoError(t, s.Close())
	d.writer.store.Close()
	restarted := newHostWith(t, filestore.Config{Dir: d.writer.copies, NoLinks: true})
	if copies, err := os.ReadDir(restarted.copies); len(copies) == 0 {
		t.Fatalf("a start has dropped the copies that have another name (%v)", err)
	}
	h := newHostWith(t, filestore.Config{Dir: t.TempDir(), NoLinks: true})
	h.room.Store(true)
	require.NoError(t, d.restoreOn(h))
	d.expectStored(2, d.dir, h.copies)
	s = openState(t, h.Backend, "c", testSpace())
	puts(t, s, map[string]string{}, d.random, someKeys, someKeys/2)
	require.NoError(t, compactAll(s))
	d.checkpoint(s, 2, true)
	d.expectStored(2, d.dir, h.copies)
}

func TestLinks_DamageIsReportedAsTheCheckpoints(t *testing.T) {
	d, s := newOneDisk(t)
	d.checkpoint(s, 1, true)
	require.NoError(t, s.Close())
	path := filepath.Join(d.dir, "job", d.table().File)
	content, err := os.ReadFile(path)
	require.NoError(t, errors.Join(err, os.WriteFile(path, flipped(content), 0o600)))
	if err := d.restoreOn(d.writer); !errors.Is(err, errWrongBytes) {
		t.Fatalf("the first attempt: got %v, want wrong bytes", err)
	}
	if err := d.restoreOn(d.writer); !errors.Is(err, filestore.ErrLost) || !strings.Contains(err.Error(), d.table().File) {
		t.Fatalf("the second attempt: got %v, want the loss of the file", err)
	}
	require.NoError(t, os.WriteFile(path, content, 0o600))
	require.NoError(t, d.restoreOn(d.writer))
}

// A link that the storage makes after its deadline lies where the download is written.
func TestLinks_ADownloadWritesIntoNone(t *testing.T) {
	d, s := newOneDisk(t)
	d.checkpoint(s, 1, true)
	h := newHostWith(t, filestore.Config{Dir: t.TempDir(), NoLinks: true})
	h.room.Store(true)
	require.NoError(t, os.Link(filepath.Join(d.dir, "job", d.table().File), filepath.Join(h.copies, hex.EncodeToString(d.table().Sha256)+".partial")))
	require.NoError(t, d.restoreOn(h))
	if !maps.Equal(contents(t, s, stBytes), d.want) {
		t.Error("the writer's state has changed")
	}
}
