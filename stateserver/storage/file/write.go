package file

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// `writer` writes a temporary file next to the destination, under a name that listings hide.
type writer struct {
	ctx        context.Context
	f          *files
	name       string
	temp, dest string // below root
	file       *os.File
	done       bool
}

// Create starts writing a file.
func (f *files) Create(ctx context.Context, name string) (storage.Writer, error) {
	if err := f.checkFile("write", name); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, f.wrap("write", name, err)
	}
	dest := f.at(name)
	temp := storage.UnfinishedPath(dest)
	file, err := f.createIn(path.Dir(dest), temp)
	if err != nil {
		return nil, f.wrap("write", name, err)
	}
	return &writer{ctx: ctx, f: f, name: name, temp: temp, dest: dest, file: file}, nil
}

// createIn creates a temporary file in dir. It creates dir if dir is missing, even if dir existed at an earlier call.
func (f *files) createIn(dir, temp string) (*os.File, error) {
	const mode = 0o640
	if f.isDurable(dir) {
		file, err := f.root.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
		if !errors.Is(err, fs.ErrNotExist) {
			return file, err
		}
	}
	if err := f.makeDir(dir); err != nil {
		return nil, err
	}
	return f.root.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
}

// maxDurable limits the directories that are remembered as durable. The leader deletes those of checkpoints, and the other nodes never
// learn of that. A directory that is forgotten is only synced once more.
const maxDurable = 1024

// makeDir creates dir, and then syncs dir and its parents up to the root. The parents are synced because a directory that another
// process has just created may not be durable yet.
func (f *files) makeDir(dir string) error {
	if err := f.makeMissing(dir); err != nil {
		return err
	}
	for p := dir; p != "."; p = path.Dir(p) {
		if err := f.syncDir(path.Dir(p)); err != nil {
			return err
		}
	}
	f.mu.Lock()
	if len(f.durable) >= maxDurable {
		clear(f.durable)
	}
	f.durable[dir] = true
	f.mu.Unlock()
	return nil
}

// sharedByGroup holds the mode bits that mark a directory as shared by the users of one group. Kubernetes sets these bits on the
// volumes of a pod.
const sharedByGroup = fs.ModeSetgid | 0o020

// makeMissing creates dir and its missing parents. Below a directory that a group shares, the new directories are group-writable
// regardless of the umask, because nodes that run as other users write there too.
func (f *files) makeMissing(dir string) error {
	_, err := f.root.Stat(dir)
	if dir == "." || !errors.Is(err, fs.ErrNotExist) {
		return f.root.MkdirAll(dir, 0o750) // MkdirAll reports which file blocks the path
	}
	if err := f.makeMissing(path.Dir(dir)); err != nil {
		return err
	}
	if err := f.root.Mkdir(dir, 0o750); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	if above, err := f.root.Stat(path.Dir(dir)); err == nil && above.Mode()&sharedByGroup == sharedByGroup {
		_ = f.root.Chmod(dir, 0o750|sharedByGroup) // some network file systems have no modes; a later write reports any problem
	}
	return nil
}

func (f *files) isDurable(dir string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.durable[dir]
}

// forget removes a deleted directory from the set of directories that are known to be durable.
func (f *files) forget(dir string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for d := range f.durable {
		if d == dir || dir == "." || strings.HasPrefix(d, dir+"/") {
			delete(f.durable, d)
		}
	}
}

func (f *files) syncDir(dir string) error {
	if f.noFsync {
		return nil
	}
	d, err := f.root.Open(dir)
	if err != nil {
		return err
	}
	err = d.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) {
		err = nil // some network file systems neither support nor need syncing a directory
	}
	return errors.Join(err, d.Close())
}

func (w *writer) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, w.f.wrap("write", w.name, err)
	}
	n, err := w.file.Write(p)
	return n, w.f.wrap("write", w.name, err)
}

// Commit syncs the file, renames it, and syncs the directory.
func (w *writer) Commit() error {
	if w.done {
		return w.f.wrap("commit", w.name, os.ErrClosed)
	}
	w.done = true
	err := w.ctx.Err()
	if err == nil && !w.f.noFsync {
		err = w.file.Sync()
	}
	// Some file systems report a full disk only at close. Check the context too: the disk may have stalled for so long that another
	// writer has written the file.
	err = errors.Join(err, w.file.Close(), w.ctx.Err())
	if err == nil {
		err = w.f.root.Rename(w.temp, w.dest)
	}
	if err != nil {
		_ = w.f.root.Remove(w.temp) // best effort: DeleteUnfinished removes any leftover
		return w.f.wrap("commit", w.name, err)
	}
	return w.f.wrap("commit", w.name, w.f.syncDir(path.Dir(w.dest)))
}

// Abort removes what was written.
func (w *writer) Abort() error {
	if w.done {
		return nil
	}
	w.done = true
	err := errors.Join(w.file.Close(), w.f.root.Remove(w.temp))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil // the file's directory was deleted
	}
	return w.f.wrap("abort", w.name, err)
}
