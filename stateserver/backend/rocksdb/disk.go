package rocksdb

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// disk is the file system of one tree. It never syncs, because working state does not outlive the process, and checkpoints are
// uploaded. The first failed write below the root directory, as on a full disk, marks the state as lost. That failure and later
// ones are hidden from Pebble, which would otherwise retry a flush forever or end the process.
type disk struct {
	vfs.FS
	*life
	root string // ends with a separator
	// `take` waits until the node has room for n bytes of a table. It may be nil.
	take func(n int) error
	// `yield` pauses a compaction during a checkpoint (rule F20). It may be nil.
	yield func()
	// `compacted` is called with the file name and the size of each table that a compaction has finished.
	compacted func(name string, size int64)
}

// swallow handles the error of a write to the named file, and returns the error that Pebble should see.
func (d *disk) swallow(name string, err error) error {
	if err == nil || !strings.HasPrefix(name, d.root) {
		return err
	}
	d.fail(err)
	return nil
}

func (d *disk) wrap(name string, f vfs.File, err error) (vfs.File, error) {
	if err == nil && strings.HasSuffix(name, ".sst") {
		return newTableWriter(&file{File: f, d: d, name: name}), nil
	}
	if err == nil {
		return &file{File: f, d: d, name: name}, nil
	}
	if err = d.swallow(name, err); err != nil {
		return nil, err
	}
	return nowhere{name}, nil
}

// Create implements vfs.FS.
func (d *disk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, c)
	if err == nil && c == compactionWrites {
		f = &compactionOutput{File: f, d: d, name: d.PathBase(name)}
	}
	return d.wrap(name, f, err)
}

// OpenReadWrite implements vfs.FS.
func (d *disk) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.FS.OpenReadWrite(name, c, opts...)
	return d.wrap(name, f, err)
}

// ReuseForWrite implements vfs.FS.
func (d *disk) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.ReuseForWrite(oldname, newname, c)
	return d.wrap(newname, f, err)
}

// OpenDir implements vfs.FS.
func (d *disk) OpenDir(name string) (vfs.File, error) {
	f, err := d.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &file{File: f, d: d, name: name}, nil
}

// Link implements vfs.FS. If the file system has no hard links, Pebble falls back to copying. But Pebble does not recognize EPERM,
// the error by which Linux reports missing support, so Link handles that case.
func (d *disk) Link(oldname, newname string) error {
	err := d.FS.Link(oldname, newname)
	if noLinks(err) {
		return vfs.ErrUnsupported
	}
	return d.swallow(newname, err)
}

// noLinks reports whether err means that the file system does not support hard links, as with SMB and exFAT.
func noLinks(err error) bool {
	for _, e := range []error{syscall.EPERM, syscall.ENOTSUP, syscall.ENOSYS, syscall.EXDEV, syscall.EMLINK} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// Rename implements vfs.FS.
func (d *disk) Rename(oldname, newname string) error {
	return d.swallow(newname, d.FS.Rename(oldname, newname))
}

// Unwrap implements vfs.FS.
func (d *disk) Unwrap() vfs.FS { return d.FS }

// `file` is a file that was opened through a `disk`.
type file struct {
	vfs.File
	d    *disk
	name string
}

// Write implements vfs.File.
func (f *file) Write(p []byte) (n int, err error) {
	if f.d.take != nil && strings.HasSuffix(f.name, ".sst") { // Pebble holds its locks while it writes other files
		err = f.d.take(len(p))
	}
	if err == nil {
		n, err = f.File.Write(p)
	}
	if err != nil {
		if err = f.d.swallow(f.name, err); err == nil {
			n = len(p)
		}
	}
	return n, err
}

// Preallocate implements vfs.File. It ignores a disk that cannot preallocate.
func (f *file) Preallocate(offset, length int64) error {
	_ = f.File.Preallocate(offset, length)
	return nil
}

// Sync implements vfs.File.
func (f *file) Sync() error { return nil }

// SyncData implements vfs.File.
func (f *file) SyncData() error { return nil }

// SyncTo implements vfs.File.
func (f *file) SyncTo(int64) (bool, error) { return false, nil }

// Close implements vfs.File.
func (f *file) Close() error { return f.d.swallow(f.name, f.File.Close()) }

// compactionWrites is Pebble's category for the tables of compactions, as opposed to flushes.
const compactionWrites = "pebble-compaction"

// compactionOutput is a table that a compaction writes.
type compactionOutput struct {
	vfs.File
	d    *disk
	name string
	size int64
}

// Write implements vfs.File.
func (f *compactionOutput) Write(p []byte) (int, error) {
	if f.d.yield != nil {
		f.d.yield()
	}
	n, err := f.File.Write(p)
	f.size += int64(n)
	return n, err
}

// Close implements vfs.File.
func (f *compactionOutput) Close() error {
	if err := f.File.Close(); err != nil {
		return err
	}
	f.d.compacted(f.name, f.size)
	return nil
}

// ioBytes is the number of table bytes that one system call writes or reads sequentially. Without buffering, Pebble would make one
// call for each block.
const ioBytes = 128 << 10

var writeBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, ioBytes) }}

// tableWriter is a new table. Nobody reads it before it is closed.
type tableWriter struct {
	*file
	buffer *bufio.Writer
}

func newTableWriter(f *file) *tableWriter {
	w := &tableWriter{f, writeBuffers.Get().(*bufio.Writer)}
	w.buffer.Reset(f)
	return w
}

// Write implements vfs.File.
func (w *tableWriter) Write(p []byte) (int, error) { return w.buffer.Write(p) }

// SyncTo implements vfs.File. It throttles the writing of a large table to the speed of the disk (rule F19).
func (w *tableWriter) SyncTo(offset int64) (full bool, err error) {
	if offset >= filestore.PacedBytes {
		_, err = w.File.SyncTo(offset)
	}
	return false, w.d.swallow(w.name, err)
}

// Close implements vfs.File.
func (w *tableWriter) Close() (err error) {
	if w.buffer != nil {
		err = w.buffer.Flush()
		w.buffer.Reset(nil)
		writeBuffers.Put(w.buffer)
		w.buffer = nil
	}
	return errors.Join(err, w.file.Close())
}

// The type `nowhere` stands for a file that could not be created.
type nowhere struct{ name string }

func (nowhere) Close() error                           { return nil }
func (nowhere) Write(p []byte) (int, error)            { return len(p), nil }
func (nowhere) WriteAt(p []byte, _ int64) (int, error) { return len(p), nil }
func (nowhere) Preallocate(int64, int64) error         { return nil }
func (nowhere) Sync() error                            { return nil }
func (nowhere) SyncTo(int64) (bool, error)             { return false, nil }
func (nowhere) SyncData() error                        { return nil }
func (nowhere) Prefetch(int64, int64) error            { return nil }
func (nowhere) Fd() uintptr                            { return vfs.InvalidFd }
func (nowhere) Read([]byte) (int, error)               { return 0, io.EOF }
func (nowhere) ReadAt([]byte, int64) (int, error)      { return 0, io.EOF }
func (n nowhere) Stat() (vfs.FileInfo, error) {
	return nil, fmt.Errorf("stat %s: %w", n.name, os.ErrNotExist)
}
