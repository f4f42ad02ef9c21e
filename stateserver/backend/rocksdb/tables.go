package rocksdb

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// tally is what tables hold of one state, including entries that were since written again.
type tally struct {
	// values counts values and merge operands; valueBytes has their keys and values as they are stored.
	values, valueBytes int64
	// deletes counts deletions; deleteBytes has their keys.
	deletes, deleteBytes int64
}

func (t tally) plus(o tally) tally {
	return tally{t.values + o.values, t.valueBytes + o.valueBytes, t.deletes + o.deletes, t.deleteBytes + o.deleteBytes}
}

// tallies has a tally for each state, by the number of the state.
type tallies map[uint32]tally

// tableCache remembers what each table of a tree holds. Tables never change, so each one is read once.
type tableCache struct {
	mu     sync.Mutex
	tables map[uint64]tallies // by the number of the file
	reads  int                // tables that were read so far
}

// listAgain is how often the tables are listed again because a compaction changed them while they were read.
const listAgain = 20

// inTables adds up what the tables of the tree hold of a state.
func (s *State) inTables(state uint32) (sum tally, err error) {
	c := &s.tables
	c.mu.Lock()
	defer c.mu.Unlock()
	err = s.readNewTables()
	for tries := 0; errors.Is(err, fs.ErrNotExist) && tries < listAgain; tries++ {
		err = s.readNewTables()
	}
	for _, t := range c.tables {
		sum = sum.plus(t[state])
	}
	return sum, err
}

// readNewTables brings the cache up to date with the tree. The caller holds its mu.
func (s *State) readNewTables() error {
	levels, err := s.db.SSTables()
	if err != nil {
		return err
	}
	c := &s.tables
	if c.tables == nil {
		c.tables = map[uint64]tallies{}
	}
	current := make(map[uint64]tallies, len(c.tables))
	for _, level := range levels {
		for i := range level {
			n := uint64(level[i].BackingSSTNum)
			if c.tables[n] == nil {
				t, err := s.readTable(&level[i])
				if err != nil {
					return err
				}
				c.tables[n] = t
				c.reads++
			}
			current[n] = c.tables[n]
		}
	}
	c.tables = current
	return nil
}

// seqNumBytes is what Pebble adds to each key in the sizes that it records.
const seqNumBytes = 8

// readTable returns what a table holds. Pebble records the totals of every table, and they are enough if
// the table has a single state. A table with several states is read through: Pebble shows no values to
// property collectors, so sizes cannot be recorded by state while the table is written.
func (s *State) readTable(table *pebble.SSTableInfo) (out tallies, err error) {
	f, err := vfs.Default.Open(filepath.Join(s.dbDir(), tableName(uint64(table.BackingSSTNum))))
	if err != nil {
		return nil, err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, s.readerOptions)
	if err != nil {
		return nil, errors.Join(err, readable.Close())
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	first, _, _, ok := splitKey(table.Smallest.UserKey)
	last, _, _, ok2 := splitKey(table.Largest.UserKey)
	if !ok || !ok2 {
		return nil, errValue
	}
	if first != last {
		return walkTable(r)
	}
	p, err := r.ReadPropertiesBlock(context.Background(), nil)
	if err != nil {
		return nil, err
	}
	return tallies{first: {
		values:      int64(p.NumEntries - p.NumDeletions),
		valueBytes:  int64(p.RawKeySize - seqNumBytes*p.NumEntries - p.RawPointTombstoneKeySize + p.RawValueSize),
		deletes:     int64(p.NumDeletions),
		deleteBytes: int64(p.RawPointTombstoneKeySize),
	}}, nil
}

// walkTable counts the entries of a table one by one.
func walkTable(r *sstable.Reader) (tallies, error) {
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return nil, err
	}
	out := tallies{}
	for kv := it.First(); kv != nil; kv = it.Next() {
		state, _, _, ok := splitKey(kv.K.UserKey)
		if !ok {
			return nil, errors.Join(errValue, it.Close())
		}
		one := tally{values: 1, valueBytes: int64(len(kv.K.UserKey) + kv.V.Len())}
		if kv.Kind() == pebble.InternalKeyKindDelete {
			one = tally{deletes: 1, deleteBytes: int64(len(kv.K.UserKey))}
		}
		out[state] = out[state].plus(one)
	}
	return out, it.Close()
}
