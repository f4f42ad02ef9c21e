package rocksdb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-io/holdfast/internal/backoff"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// table is an immutable file of a tree. Its bytes may be on this disk, on another node or in the checkpoint storage.
type table struct {
	// `part` is the table's name in a snapshot.
	part string
	size int64
	// `file` is nil if the table was restored from inline bytes.
	file   *filestore.File
	inline []byte
	// `refs` counts the references from the tree, cuts, uploads and open readers.
	refs    atomic.Int32
	tallies atomic.Pointer[tallies]
	// `obsolete` is set once a cut no longer includes the table. The table's file may then vanish from the storage.
	obsolete atomic.Bool

	// `uploading` is a lock that guards the fields below.
	uploading chan struct{}
	// `uploaded` is the table's newest file in the storage, and `durable` is a file that will remain there (rule F4). Either may be
	// nil.
	uploaded, durable *holdfastv1.StateHandle
}

func newTable(part string, size int64) *table {
	t := &table{part: part, size: size, uploading: make(chan struct{}, 1)}
	t.refs.Store(1)
	return t
}

func (t *table) release() {
	if t.refs.Add(-1) == 0 && t.file != nil {
		t.file.Release()
	}
}

// errObsolete is the error of background work that read a table after the table's file was deleted. The state does not need that
// table.
var errObsolete = errors.New("the table is obsolete")

const (
	// footerBytes is how many bytes at the end of a remote table are fetched together, since opening the table takes several small
	// reads there.
	footerBytes = 32 << 10
	// sequentialBytes is how many bytes are fetched at a time for a compaction or a long scan.
	sequentialBytes = 2 << 20
	// slowRead is the duration above which a read is assumed to have waited for a disk or a network.
	slowRead = 100 * time.Microsecond
	// The first and the longest pause between two tries of a read.
	retryFirst, retryMost = 100 * time.Millisecond, 5 * time.Second
)

// tableFile implements vfs.File for reading a table.
type tableFile struct {
	nowhere
	t    *table
	life *life
	r    *filestore.Reader // nil for an inline table
	// A sequential file has one user at a time. Its buffer holds the bytes that start at offset bufferAt.
	sequential bool
	buffer     []byte
	bufferAt   int64
	// prefetchFrom and prefetchTo delimit the range that Pebble most recently asked to prefetch.
	prefetchFrom, prefetchTo atomic.Int64
	readahead                readahead
}

// open returns a reader. The caller holds a reference.
func (t *table) open(l *life, opts ...vfs.OpenOption) *tableFile {
	t.refs.Add(1)
	f := &tableFile{t: t, life: l, sequential: len(opts) > 0 && opts[0] == vfs.SequentialReadsOption}
	if t.file != nil {
		f.r = t.file.NewReader(func(path string) (filestore.Descriptor, error) { return vfs.Default.Open(path, opts...) })
	}
	return f
}

// ReadAt implements vfs.File.
func (f *tableFile) ReadAt(p []byte, offset int64) (int, error) {
	end := offset + int64(len(p))
	if !f.sequential || len(p) > ioBytes/2 || offset < 0 || end > f.t.size {
		return f.readPatiently(p, offset)
	}
	if offset < f.bufferAt || end > f.bufferAt+int64(len(f.buffer)) {
		size := int(min(ioBytes, f.t.size-offset))
		f.buffer = slices.Grow(f.buffer[:0], size)
		if _, err := f.readPatiently(f.buffer[:size], offset); err != nil {
			return 0, err
		}
		f.buffer, f.bufferAt = f.buffer[:size], offset
	}
	return copy(p, f.buffer[offset-f.bufferAt:]), nil
}

// readPatiently fills p, retrying failed reads (rule F3). Pebble sees an error only when the state is lost or closing.
func (f *tableFile) readPatiently(p []byte, offset int64) (int, error) {
	l := f.life
	for failures := 0; ; failures++ {
		began := time.Now()
		err := f.read(l.ctx, p, offset)
		switch {
		case err == nil:
			if !f.sequential {
				f.noteRead(offset, time.Since(began))
			}
			return len(p), nil
		case f.t.obsolete.Load():
			return 0, errObsolete
		case errors.Is(err, io.ErrUnexpectedEOF) && f.t.file != nil && !errors.Is(err, filestore.ErrUnavailable):
			f.t.file.Distrust() // a damaged footer or index has pointed beyond the end
		}
		if !l.waits.Load() || !errors.Is(err, filestore.ErrUnavailable) {
			l.fail(fmt.Errorf("read table %s: %w", f.t.part, err))
			return 0, err
		}
		if minute := began.Unix() / 60; l.warned.Swap(minute) != minute {
			l.log.Warn("a subtask waits for a file of its checkpoint", "err", err)
		}
		_ = backoff.Sleep(l.ctx, backoff.Delay(retryFirst, retryMost, failures)) // the next read fails if the state is closing
	}
}

// noteRead learns from the duration of a random read.
func (f *tableFile) noteRead(offset int64, took time.Duration) {
	if took > slowRead {
		f.life.slowReads.Add(1)
	}
	local := f.local()
	if took <= diskRead || local == nil {
		return
	}
	if start, isDue := f.readahead.note(offset); isDue {
		_ = local.Prefetch(start, regionBytes) // it is only a hint
	}
}

// `local` returns the table's open file on this disk, or nil.
func (f *tableFile) local() vfs.File {
	if f.r == nil {
		return nil
	}
	local, _ := f.r.Descriptor().(vfs.File)
	return local
}

// `read` makes one attempt to fill p.
func (f *tableFile) read(ctx context.Context, p []byte, offset int64) error {
	if err := ctx.Err(); err != nil {
		return err // so that Close need not wait for compactions
	}
	if f.r == nil {
		_, err := bytes.NewReader(f.t.inline).ReadAt(p, offset)
		return err
	}
	from, to := offset, offset
	switch {
	case f.sequential:
		to += sequentialBytes
	case offset+int64(len(p)) == f.t.size:
		from = f.t.size - footerBytes
	case offset == f.prefetchFrom.Load():
		to = min(f.prefetchTo.Load(), offset+sequentialBytes)
	}
	return f.r.ReadAt(ctx, p, offset, from, to)
}

// Prefetch implements vfs.File.
func (f *tableFile) Prefetch(offset, length int64) error {
	if local := f.local(); local != nil {
		return local.Prefetch(offset, length)
	}
	f.prefetchFrom.Store(offset)
	f.prefetchTo.Store(offset + length)
	return nil
}

// Stat implements vfs.File.
func (f *tableFile) Stat() (vfs.FileInfo, error) { return tableInfo{f.t}, nil }

// Close implements vfs.File.
func (f *tableFile) Close() error {
	if f.r != nil {
		f.r.Close()
	}
	f.t.release()
	return nil
}

// tableInfo implements vfs.FileInfo.
type tableInfo struct{ t *table }

func (i tableInfo) Name() string         { return i.t.part }
func (i tableInfo) Size() int64          { return i.t.size }
func (tableInfo) Mode() fs.FileMode      { return 0o400 }
func (tableInfo) ModTime() time.Time     { return time.Time{} }
func (tableInfo) IsDir() bool            { return false }
func (tableInfo) Sys() any               { return nil }
func (tableInfo) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }
