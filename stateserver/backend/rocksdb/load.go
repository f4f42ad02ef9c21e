package rocksdb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// loadTable is the size at which Load begins another table, in bytes of keys and
// values.
const loadTable = 64 << 20

// Load implements backend.State. Entries arrive sorted, so Load builds whole tables from them and hands the tables to Pebble.
func (s *State) Load(ctx context.Context, from backend.Entries) error {
	if err := s.alive(); err != nil {
		return err
	}
	l := loader{s: s, dir: filepath.Join(s.dir, "load"), paths: map[*tree][]string{}}
	err := s.do("load", func() error {
		if err := os.MkdirAll(l.dir, 0o700); err != nil {
			return err
		}
		return l.run(ctx, from)
	})
	if l.w != nil {
		_ = l.w.Close()
	}
	return errors.Join(err, os.RemoveAll(l.dir))
}

// loader builds tables of entries.
type loader struct {
	s     *State
	dir   string
	w     *sstable.Writer
	bytes int
	// `tree` and `state` identify the tree and the state of the table that w writes.
	tree  *tree
	state int
	paths map[*tree][]string
	key   []byte
	last  []byte // key of the entry before
	value []byte
}

func (l *loader) run(ctx context.Context, from backend.Entries) error {
	for n := 0; from.Next(); n++ {
		if n%1024 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if err := l.add(from.Entry()); err != nil {
			return err
		}
	}
	if err := from.Err(); err != nil {
		return err
	}
	if err := l.endTable(); err != nil {
		return err
	}
	for t, paths := range l.paths {
		if err := t.db.Ingest(ctx, paths); err != nil {
			return err
		}
		l.s.changed()
		l.s.planFold()
	}
	return nil
}

func (l *loader) add(e backend.Entry) error {
	cfg := &l.s.cfg
	if e.KeyGroup < cfg.Start || e.KeyGroup >= cfg.End {
		return nil
	}
	i, err := cfg.StateIndex(e.StateID)
	if err != nil {
		return err
	}
	if err := cfg.States[i].CheckStored(e.Value); err != nil {
		return fmt.Errorf("load: key group %d, key %x: %w", e.KeyGroup, e.Key, err)
	}
	l.key = appendKey(l.key[:0], e.StateID, e.KeyGroup, e.Key)
	if l.last != nil && bytes.Compare(l.last, l.key) >= 0 {
		return fmt.Errorf("load: state %d, key group %d, key %x is not in order", e.StateID, e.KeyGroup, e.Key)
	}
	l.last = append(l.last[:0], l.key...)
	if t := l.s.layout.treeOf(i, e.KeyGroup, e.Key); l.w == nil || t != l.tree || i != l.state {
		if err := l.beginTable(t, i); err != nil {
			return err
		}
	}
	putHeader(l.key, l.tree.numbers[i], e.KeyGroup)
	l.s.mayHaveRows[i] = l.s.mayHaveRows[i] || keyedstate.IsRow(e.Key)
	l.value = append(append(l.value[:0], tagValue), e.Value...)
	if err := l.w.Set(l.key, l.value); err != nil {
		return err
	}
	l.bytes += len(l.key) + len(l.value)
	if l.bytes >= loadTable {
		return l.endTable()
	}
	return nil
}

func (l *loader) beginTable(t *tree, state int) error {
	if err := l.endTable(); err != nil {
		return err
	}
	path := filepath.Join(l.dir, fmt.Sprintf("%d-%d.sst", t.id, len(l.paths[t])))
	f, err := t.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	o := t.options()
	o.EnsureDefaults()
	l.w = sstable.NewWriter(objstorageprovider.NewFileWritable(f), o.MakeWriterOptions(6, t.db.TableFormat()))
	l.paths[t], l.bytes, l.tree, l.state = append(l.paths[t], path), 0, t, state
	return nil
}

func (l *loader) endTable() error {
	if l.w == nil {
		return nil
	}
	w := l.w
	l.w = nil
	return w.Close()
}
