package file

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Open opens a byte range of a file for reading.
func (f *files) Open(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := f.checkFile("read", name); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, f.wrap("read", name, err)
	}
	file, err := f.root.Open(f.at(name))
	if err != nil {
		return nil, f.wrap("read", name, err)
	}
	r, err := f.ranged(ctx, file, name, offset, length)
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return r, nil
}

func (f *files) ranged(ctx context.Context, file *os.File, name string, offset, length int64) (io.ReadCloser, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, f.wrap("read", name, err)
	}
	if !info.Mode().IsRegular() {
		return nil, f.wrap("read", name, fs.ErrNotExist)
	}
	length, err = storage.CheckRange(storage.JoinURL(f.url, name), info.Size(), offset, length)
	if err != nil {
		return nil, err
	}
	return &reader{ctx: ctx, f: f, name: name, file: file, in: io.NewSectionReader(file, offset, length)}, nil
}

type reader struct {
	ctx  context.Context
	f    *files
	name string
	file *os.File
	in   *io.SectionReader
}

func (r *reader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, r.f.wrap("read", r.name, err)
	}
	n, err := r.in.Read(p)
	if errors.Is(err, io.EOF) {
		return n, io.EOF
	}
	return n, r.f.wrap("read", r.name, err)
}

func (r *reader) Close() error { return r.file.Close() }

// Stat describes a file.
func (f *files) Stat(ctx context.Context, name string) (storage.FileInfo, error) {
	if err := f.checkFile("stat", name); err != nil {
		return storage.FileInfo{}, err
	}
	if err := ctx.Err(); err != nil {
		return storage.FileInfo{}, f.wrap("stat", name, err)
	}
	info, err := f.root.Stat(f.at(name))
	if err == nil && !info.Mode().IsRegular() {
		err = fs.ErrNotExist
	}
	if err != nil {
		return storage.FileInfo{}, f.wrap("stat", name, err)
	}
	return storage.FileInfo{Name: name, Size: info.Size(), Modified: info.ModTime()}, nil
}

// List yields the files below dir.
func (f *files) List(ctx context.Context, dir string) iter.Seq2[storage.FileInfo, error] {
	return func(yield func(storage.FileInfo, error) bool) {
		err := f.walk(ctx, "list", dir, func(info storage.FileInfo, temporary bool) (bool, error) {
			return temporary || yield(info, nil), nil
		})
		if err != nil {
			yield(storage.FileInfo{}, err)
		}
	}
}

// walk visits the regular files below dir until the callback returns false. It skips files that vanish during the walk. It also
// skips symbolic links and hidden files such as .nfs0001, which Holdfast did not create.
func (f *files) walk(ctx context.Context, op, dir string, visit func(info storage.FileInfo, temporary bool) (bool, error)) error {
	if err := f.checkSub(op, dir); err != nil {
		return err
	}
	if dir != "" && f.isLink(f.at(dir)) {
		return nil
	}
	dirs := []string{dir}
	for len(dirs) > 0 {
		d := dirs[len(dirs)-1]
		dirs = dirs[:len(dirs)-1]
		if err := ctx.Err(); err != nil {
			return f.wrap(op, d, err)
		}
		entries, err := f.readDir(d)
		if err != nil {
			return f.wrap(op, d, err)
		}
		for _, e := range entries {
			name, temporary := path.Join(d, e.Name()), storage.IsUnfinished(e.Name())
			if storage.IsHidden(e.Name()) {
				continue
			}
			if e.IsDir() {
				dirs = append(dirs, name)
				continue
			}
			info, err := e.Info()
			if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
				continue
			}
			if err != nil {
				return f.wrap(op, name, err)
			}
			more, err := visit(storage.FileInfo{Name: name, Size: info.Size(), Modified: info.ModTime()}, temporary)
			if err != nil || !more {
				return err
			}
		}
	}
	return nil
}

// readDir lists one directory. A missing directory is treated as empty.
func (f *files) readDir(dir string) ([]fs.DirEntry, error) {
	d, err := f.root.Open(f.at(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.ReadDir(-1)
}

// Delete removes a file, durably.
func (f *files) Delete(ctx context.Context, name string) error {
	if err := f.checkFile("delete", name); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return f.wrap("delete", name, err)
	}
	err := f.root.Remove(f.at(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = f.syncDir(path.Dir(f.at(name)))
	}
	return f.wrap("delete", name, err)
}

// DeleteAll removes a directory.
func (f *files) DeleteAll(ctx context.Context, dir string) error {
	if err := f.checkSub("delete", dir); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return f.wrap("delete", dir, err)
	}
	at := f.at(dir)
	defer f.forget(at)
	if err := f.removeAll(at); err != nil {
		return f.wrap("delete", dir, err)
	}
	return f.wrap("delete", dir, unlessGone(f.syncDir(path.Dir(at))))
}

// removeAll removes a directory, even while an outdated writer is adding files. Such a writer has been replaced, but does not know
// that yet.
func (f *files) removeAll(dir string) (err error) {
	if f.isLink(dir) {
		return nil
	}
	for range 10 {
		if _, err = f.removeTree(dir); !errors.Is(err, syscall.ENOTEMPTY) {
			break
		}
	}
	return err
}

// removeTree removes a directory with its files, and reports whether the directory remains. It keeps symbolic links, hidden files
// and the directories that contain either. It also keeps the root, which belongs to the administrator.
func (f *files) removeTree(dir string) (stays bool, err error) {
	entries, err := fs.ReadDir(f.root.FS(), dir)
	if err != nil {
		return false, unlessGone(err)
	}
	stays = dir == "."
	for _, e := range entries {
		name, kept := path.Join(dir, e.Name()), false
		switch {
		case storage.IsHidden(e.Name()), !e.IsDir() && !e.Type().IsRegular():
			kept = true
		case e.IsDir():
			kept, err = f.removeTree(name)
		default:
			err = unlessGone(f.root.Remove(name))
		}
		if err != nil {
			return false, err
		}
		stays = stays || kept
	}
	if stays {
		return true, unlessGone(f.syncDir(dir))
	}
	return false, unlessGone(f.root.Remove(dir))
}

func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// isLink reports whether a path below the root is a symbolic link.
func (f *files) isLink(at string) bool {
	info, err := f.root.Lstat(at)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

// DeleteUnfinished removes abandoned files.
func (f *files) DeleteUnfinished(ctx context.Context, dir string, before time.Time) (int, error) {
	deleted := 0
	err := f.walk(ctx, "delete unfinished files of", dir, func(info storage.FileInfo, temporary bool) (bool, error) {
		if !temporary || !info.Modified.Before(before) {
			return true, nil
		}
		err := f.root.Remove(f.at(info.Name))
		if errors.Is(err, fs.ErrNotExist) {
			return true, nil
		}
		if err == nil {
			deleted++
		}
		return true, f.wrap("delete", info.Name, err)
	})
	return deleted, err
}
