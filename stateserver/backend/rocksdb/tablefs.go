package rocksdb

import (
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// tableFS is the file system that Pebble sees. It presents a tree's tables as files in the tree's directory, wherever the tables'
// bytes are stored. tableFS delegates all other files to the disk.
type tableFS struct {
	*disk
	store *filestore.Store
	// prefix distinguishes the tables of this tree among the parts of a snapshot.
	prefix string

	mu sync.Mutex
	// `tables` maps file names to the restored tables, and to the tables that Pebble has written and then used.
	tables map[string]*table
	// `removed` holds, by name, the tables that have left the tree but whose files a cut may still need.
	removed map[string]*table
	// `linked` collects the tables of the Pebble checkpoint that is being taken.
	linked []*table
}

// tableOf returns the file name in `path`, and reports whether the path is one of the tree's tables.
func (d *tableFS) tableOf(path string) (name string, ok bool) {
	name, ok = strings.CutPrefix(path, d.root)
	return name, ok && strings.HasSuffix(name, ".sst")
}

// acquire returns a reference to a complete table.
func (d *tableFS) acquire(name string) (*table, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.removed[name] != nil || d.tables == nil {
		return nil, &fs.PathError{Op: "open", Path: d.root + name, Err: fs.ErrNotExist}
	}
	t := d.tables[name]
	if t == nil {
		info, err := d.disk.Stat(d.root + name)
		if err != nil {
			return nil, err
		}
		t = newTable(d.prefix+name, info.Size())
		t.file = d.store.Track(d.root+name, t.size)
		d.tables[name] = t
	}
	t.refs.Add(1)
	return t, nil
}

// `known` returns the table at `path` without taking a reference, or nil if there is none.
func (d *tableFS) known(path string) *table {
	name, _ := d.tableOf(path)
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.tables[name]
}

// Open implements vfs.FS.
func (d *tableFS) Open(path string, opts ...vfs.OpenOption) (vfs.File, error) {
	name, ok := d.tableOf(path)
	if !ok {
		return d.disk.Open(path, opts...)
	}
	t, err := d.acquire(name)
	if err != nil {
		return nil, err
	}
	defer t.release()
	return t.open(d.life, opts...), nil
}

// Stat implements vfs.FS.
func (d *tableFS) Stat(path string) (vfs.FileInfo, error) {
	if t := d.known(path); t != nil {
		return tableInfo{t}, nil
	}
	return d.disk.Stat(path)
}

// List implements vfs.FS.
func (d *tableFS) List(dir string) ([]string, error) {
	names, err := d.disk.List(dir)
	if err != nil || dir != filepath.Dir(d.root) {
		return names, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	names = slices.AppendSeq(names, maps.Keys(d.tables))
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Remove implements vfs.FS.
func (d *tableFS) Remove(path string) error {
	name, _ := d.tableOf(path)
	d.mu.Lock()
	t := d.tables[name]
	if t == nil {
		defer d.mu.Unlock()
		return d.disk.Remove(path)
	}
	maps.DeleteFunc(d.removed, func(_ string, t *table) bool { return t.refs.Load() == 0 })
	delete(d.tables, name)
	d.removed[name] = t
	d.mu.Unlock()
	t.release()
	return nil
}

// Link implements vfs.FS. Pebble links a table only to add it to a checkpoint, so Link takes a reference to the table instead of
// creating a file.
func (d *tableFS) Link(from, to string) error {
	name, ok := d.tableOf(from)
	if !ok {
		return d.disk.Link(from, to)
	}
	t, err := d.acquire(name)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.linked = append(d.linked, t)
	return nil
}

// takeLinked returns the references that Link has collected.
func (d *tableFS) takeLinked() []*table {
	d.mu.Lock()
	defer d.mu.Unlock()
	linked := d.linked
	d.linked = nil
	return linked
}

// releaseAll drops the tree's references to its tables. The tree must be closed.
func (d *tableFS) releaseAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range d.tables {
		t.release()
	}
	d.tables = nil
}
