package rocksdb

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// tree is one Pebble database of a state. The state's layout says which keys the tree owns.
type tree struct {
	id int
	// `restored` is set if the tree came from a snapshot.
	restored bool
	// `numbers` holds the number under which the tree stores each state. It is indexed like the states in the configuration.
	numbers []uint32
	// `stored` describes the states for the merge operator, identifying them by the numbers in `numbers`.
	stored keyedstate.SpaceConfig

	fs            *tableFS
	db            *pebble.DB
	batch         *pebble.Batch
	room          room
	readerOptions sstable.ReaderOptions
	// `loading` is nil without Spec.FewChanges.
	loading *loading
	// inLastCut holds the tables of the last cut, or the tables that were restored.
	inLastCut []*table
	// abandoned is set if Pebble was interrupted in the middle of an operation, so that closing the database would block forever.
	abandoned atomic.Bool
}

// partPrefix returns the prefix for the file names of a tree's tables in a snapshot.
func partPrefix(tree int) string {
	if tree == 0 {
		return ""
	}
	return fmt.Sprintf("%d_", tree)
}

// addTree adds a tree that has an empty directory and is not open yet.
func (s *State) addTree() (*tree, error) {
	t := &tree{id: len(s.trees)}
	d := &disk{FS: s.fs, life: &s.life, take: s.takeDisk, yield: s.yield, root: filepath.Join(s.dir, fmt.Sprint("db-", t.id)) + string(filepath.Separator)}
	d.compacted = func(name string, size int64) { s.early.compacted(queuedTable{t, name}, size) }
	t.fs = &tableFS{disk: d, store: s.b.store, prefix: partPrefix(t.id), tables: map[string]*table{}, removed: map[string]*table{}}
	s.trees = append(s.trees, t)
	return t, s.fs.MkdirAll(t.dir(), 0o700)
}

func (t *tree) dir() string { return filepath.Dir(t.fs.root) }

// fail marks the state as lost because of an error that Pebble has reported.
func (t *tree) fail(err error) {
	if errors.Is(err, errFatal) {
		t.abandoned.Store(true)
	}
	t.fs.fail(err)
}

// openTree opens the database in the directory of a tree.
func (s *State) openTree(t *tree) error {
	memTable := max(minMemTable, s.memTable/uint64(max(1, len(s.trees)/2)))
	o := t.options()
	o.Cache, o.FileCache, o.MemTableSize, o.LBaseMaxBytes = s.b.cache, s.b.files, memTable, s.baseLevel()
	if s.fewChanges {
		tuneForFewChanges(o)
		t.loading = newLoading(&s.cfg, &s.life)
		t.loading.configure(o)
	}
	o.ReadOnly, o.DisableTableStats = s.readOnly && t.restored, s.readOnly
	t.readerOptions, t.room = readerOptions(o), newRoom(memTable)
	return guarded(s.fail, func() (err error) {
		if t.db, err = pebble.Open(t.dir(), o); err == nil {
			t.batch = t.db.NewBatch()
		}
		return err
	})
}

// tableBytes returns the size of the tree's tables.
func (t *tree) tableBytes() int64 {
	m := t.db.Metrics()
	return m.Total().TablesSize
}

// `close` closes the database. An abandoned database keeps its memory until the process ends.
func (t *tree) close() error {
	defer t.fs.releaseAll()
	if t.db == nil || t.abandoned.Load() {
		return nil
	}
	return guarded(t.fail, func() error { return errors.Join(t.batch.Close(), t.db.Close()) })
}
