package rocksdb

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// tally counts the entries of one state in tables, including entries that have since been overwritten.
type tally struct {
	// Values counts values and merge operands. ValueBytes is the stored size of their keys and values.
	Values, ValueBytes int64
	// Deletes counts deletions. DeleteBytes is the size of their keys.
	Deletes, DeleteBytes int64
}

func (t tally) plus(o tally) tally {
	return tally{t.Values + o.Values, t.ValueBytes + o.ValueBytes, t.Deletes + o.Deletes, t.DeleteBytes + o.DeleteBytes}
}

// `tallies` maps each state number to its tally.
type tallies map[uint32]tally

// listAgain is the maximum number of times that the tables are relisted because a compaction replaced some of them during the
// reading.
const listAgain = 20

// inTables sums the tallies of the tree's tables for the state with the given number.
func (t *tree) inTables(number uint32) (sum tally, err error) {
	sum, err = t.addTables(number)
	for tries := 0; errors.Is(err, fs.ErrNotExist) && tries < listAgain; tries++ {
		sum, err = t.addTables(number)
	}
	return sum, err
}

func (t *tree) addTables(number uint32) (sum tally, err error) {
	levels, err := t.db.SSTables()
	for _, info := range slices.Concat(levels...) {
		first, _, _, ok := splitKey(info.Smallest.UserKey)
		last, _, _, ok2 := splitKey(info.Largest.UserKey)
		if !ok || !ok2 {
			return sum, errValue
		}
		if number < first || number > last {
			continue
		}
		x, err := t.fs.acquire(tableName(uint64(info.BackingSSTNum)))
		if err != nil {
			return sum, err
		}
		all, err := t.talliesOf(x, number, first == last && !info.Virtual)
		x.release()
		if err != nil {
			return sum, err
		}
		if info.Virtual {
			sum = sum.plus(all.share(number, first, last, float64(info.Size)/float64(x.size)))
		} else {
			sum = sum.plus(all[number])
		}
	}
	return sum, err
}

// `share` estimates one state's tally in a table that has been partly excised. `fraction` is the fraction of the file that the
// table still covers. `first` and `last` are the lowest and highest state numbers in the table.
func (all tallies) share(number, first, last uint32, fraction float64) tally {
	var whole, within int64
	for n, t := range all {
		whole += t.ValueBytes + t.DeleteBytes
		if n >= first && n <= last {
			within += t.ValueBytes + t.DeleteBytes
		}
	}
	fraction = min(1, fraction*float64(whole)/float64(max(within, 1)))
	t, of := all[number], func(n int64) int64 { return int64(fraction * float64(n)) }
	return tally{of(t.Values), of(t.ValueBytes), of(t.Deletes), of(t.DeleteBytes)}
}

// talliesOf returns a table's tallies. Tables never change, so each one is read once. Set `only` if the table holds no state other
// than the one with the given number.
func (t *tree) talliesOf(x *table, number uint32, only bool) (tallies, error) {
	if known := x.tallies.Load(); known != nil {
		return *known, nil
	}
	all, err := t.readTable(x, number, only)
	if err == nil {
		x.tallies.Store(&all)
	} else if pebble.IsCorruptionError(err) && x.file != nil {
		x.file.Distrust()
	}
	return all, err
}

// seqNumBytes is the number of bytes that Pebble adds to each key in the sizes that it records.
const seqNumBytes = 8

// readTable computes a table's tallies. If the table holds a single state, the totals that Pebble records for every table are
// enough. A table with several states must be read in full. Sizes cannot be recorded by state while a table is written, because
// Pebble shows no values to property collectors.
func (t *tree) readTable(x *table, number uint32, only bool) (out tallies, err error) {
	f := x.open(t.fs.life)
	f.sequential = !only
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, t.readerOptions)
	if err != nil {
		return nil, errors.Join(err, readable.Close())
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if !only {
		return walkTable(r)
	}
	p, err := r.ReadPropertiesBlock(context.Background(), nil)
	if err != nil {
		return nil, err
	}
	return tallies{number: {
		Values:      int64(p.NumEntries - p.NumDeletions),
		ValueBytes:  int64(p.RawKeySize - seqNumBytes*p.NumEntries - p.RawPointTombstoneKeySize + p.RawValueSize),
		Deletes:     int64(p.NumDeletions),
		DeleteBytes: int64(p.RawPointTombstoneKeySize),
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
		one := tally{Values: 1, ValueBytes: int64(len(kv.K.UserKey) + kv.V.Len())}
		if kv.Kind() == pebble.InternalKeyKindDelete {
			one = tally{Deletes: 1, DeleteBytes: int64(len(kv.K.UserKey))}
		}
		out[state] = out[state].plus(one)
	}
	return out, it.Close()
}
