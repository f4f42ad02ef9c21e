package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"
)

// tree is files by their paths. It has nothing of the machine that it was read on: no times, owners or order.
type tree map[string]file

// file is a regular file or, with fs.ModeDir, a directory. Directories need only be named if they are special.
type file struct {
	content []byte
	mode    fs.FileMode
	// owner is the user and the group.
	owner int
}

func plain(content []byte) file { return file{content: content, mode: 0o644} }

// add puts other files into a directory.
func (t tree) add(directory string, other tree) {
	for name, f := range other {
		t[path.Join(directory, name)] = f
	}
}

// readTree reads all below a directory; of a link, what it leads to.
func readTree(dir string) (tree, error) {
	t, root := tree{}, os.DirFS(dir)
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(root, name)
		t[name] = plain(content)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", dir, err)
	}
	return t, nil
}

// sourceFiles reads the files of a directory that match a pattern. There must be one.
func sourceFiles(dir, pattern string) (tree, error) {
	t, root := tree{}, os.DirFS(dir)
	names, err := fs.Glob(root, pattern)
	if err != nil || names == nil {
		return nil, fmt.Errorf("%s has no %s", dir, pattern)
	}
	for _, name := range names {
		content, err := fs.ReadFile(root, name)
		if err != nil {
			return nil, err
		}
		t[name] = plain(content)
	}
	return t, nil
}

// whole returns the tree with all its directories, and its paths with each directory before its content.
func (t tree) whole() (tree, []string) {
	all := maps.Clone(t)
	for name := range t {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if _, named := all[dir]; !named {
				all[dir] = file{mode: fs.ModeDir | 0o755}
			}
		}
	}
	return all, slices.Sorted(maps.Keys(all))
}

// unpack writes the files into a new directory, with their modes whatever the umask is.
func (t tree) unpack(dir string, date time.Time) error {
	all, names := t.whole()
	for _, name := range names {
		f, at := all[name], filepath.Join(dir, name)
		var err error
		if f.mode.IsDir() {
			err = os.MkdirAll(at, 0o700)
		} else {
			err = os.WriteFile(at, f.content, 0o600)
		}
		if err != nil {
			return err
		}
		if err := os.Chmod(at, f.mode); err != nil {
			return err
		}
	}
	for _, name := range names { // afterwards, since a new file changes the time of its directory
		if err := os.Chtimes(filepath.Join(dir, name), date, date); err != nil {
			return err
		}
	}
	return nil
}

// tar returns the tree as an archive, which is the same for the same files and date.
func (t tree) tar(date time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	all, names := t.whole()
	for _, name := range names {
		f := all[name]
		h := &tar.Header{Name: name, Size: int64(len(f.content)), Mode: int64(f.mode.Perm()), Uid: f.owner, Gid: f.owner, ModTime: date}
		if f.mode.IsDir() {
			h.Name, h.Typeflag = name+"/", tar.TypeDir
		}
		if f.mode&fs.ModeSticky != 0 {
			h.Mode |= 0o1000
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.content); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return b.Bytes(), err
}

// compress is gzip without a name and a time.
func compress(content []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write(content) // a buffer takes everything
	_ = w.Close()
	return b.Bytes()
}
