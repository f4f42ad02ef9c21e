package rocksdb

import (
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"
)

// amount is a number of entries and the bytes of their keys and values.
type amount struct{ entries, bytes int64 }

// reaches reports whether either number has reached that of a limit.
func (a amount) reaches(limit amount) bool {
	return a.entries >= limit.entries || a.bytes >= limit.bytes
}

var (
	// sampleLimit is how much of a state is read to measure it, including old versions of entries.
	sampleLimit = amount{entries: 1 << 14, bytes: 8 << 20}
	// leastSample is how much of that must be whole key groups to stand for the other groups.
	leastSample = amount{entries: sampleLimit.entries / 4, bytes: sampleLimit.bytes / 4}
	noLimit     = amount{entries: math.MaxInt64, bytes: math.MaxInt64}
)

// Bytes implements backend.State. A small state is counted. A large one is estimated from its tables,
// so what is still in the memtable is missing.
func (s *State) Bytes(stateID uint32) (bytes, entries int64, err error) {
	if _, err := s.cfg.StateIndex(stateID); err != nil {
		return 0, 0, err
	}
	s.closing.RLock()
	defer s.closing.RUnlock()
	if s.closed || s.db == nil {
		return 0, 0, fmt.Errorf("state %s is closed", s.name)
	}
	var size amount
	err = s.do("measure", func() error {
		w, err := walk(s.db, wholeState(stateID, false), sampleLimit)
		if size = w.live; err != nil || w.ended {
			return err
		}
		size, err = s.measureTables(stateID)
		size = amount{max(size.entries, w.live.entries), max(size.bytes, w.live.bytes)}
		return err
	})
	return size.bytes, size.entries, err
}

// measureCut returns the size of all states while the tables are exactly a cut.
func (s *State) measureCut() (bytes int64, err error) {
	for i := range s.cfg.States {
		size, err := s.measureTables(s.cfg.States[i].ID)
		if err != nil {
			return 0, err
		}
		bytes += size.bytes
	}
	return bytes, nil
}

// measureTables returns the size of what the tables hold of a state.
//
// Tables also hold entries that were deleted or written again. The first key groups show which share
// of the stored bytes is live, and keys are spread over the groups by their hash, so that share is
// taken for the whole state. If a single key group is too large to be read, each deletion is taken to
// cancel one value, and an entry that was written again counts twice until a compaction meets both.
func (s *State) measureTables(state uint32) (amount, error) {
	w, err := walk(s.db, wholeState(state, true), sampleLimit)
	if err != nil || w.ended {
		return w.live, err
	}
	t, sample, err := s.sampleTables(state, w.group)
	if err != nil {
		return amount{}, err
	}
	var size amount
	switch {
	case sample.stored.reaches(leastSample):
		scale := float64(t.valueBytes+t.deleteBytes) / float64(sample.stored.bytes)
		size = amount{int64(scale * float64(sample.live.entries)), int64(scale * float64(sample.live.bytes))}
	case t.values > t.deletes:
		each := float64(t.valueBytes)/float64(t.values) - keyHeader - 1 // without the tag
		size = amount{t.values - t.deletes, int64(each * float64(t.values-t.deletes))}
	}
	return amount{max(size.entries, w.live.entries), max(size.bytes, w.live.bytes)}, nil
}

// sampleTables returns the totals of a state's tables, and a walk through its key groups below end.
// A compaction between the two would make the share of live bytes wrong, so both are then taken again.
func (s *State) sampleTables(state, end uint32) (totals tally, sample walked, err error) {
	groups := wholeState(state, true)
	groups.UpperBound = appendKey(nil, state, end, nil)
	if totals, err = s.inTables(state); err != nil {
		return totals, sample, err
	}
	for range listAgain {
		before := totals
		if sample, err = walk(s.db, groups, sampleLimit); err != nil {
			break
		}
		if totals, err = s.inTables(state); err != nil || totals == before {
			break
		}
	}
	return totals, sample, err
}

// walked is what a walk has found.
type walked struct {
	// live is what the state has in the range that was walked. stored is what the tree has for that
	// range, with old versions and deletions.
	live, stored amount
	// ended is set if the walk has reached the end of its range; else it has stopped in group.
	ended bool
	group uint32
}

// wholeState returns the range of a state, with or without what is in memtables.
func wholeState(state uint32, tablesOnly bool) *pebble.IterOptions {
	lower, upper := stateBounds(state)
	return &pebble.IterOptions{LowerBound: lower, UpperBound: upper, OnlyReadGuaranteedDurable: tablesOnly}
}

// walk counts a range from its start, until the stored entries that it has passed reach a limit.
func walk(db *pebble.DB, keys *pebble.IterOptions, limit amount) (w walked, err error) {
	it, err := db.NewIter(keys)
	if err != nil {
		return w, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	passed := func() amount {
		stats := it.Stats().InternalStats
		return amount{int64(stats.PointCount), int64(stats.KeyBytes + stats.ValueBytes)}
	}
	for ok := it.First(); ok; ok = it.Next() {
		_, group, key, valid := splitKey(it.Key())
		v, err := it.ValueAndErr()
		if err != nil {
			return w, err
		}
		value, there, err := stored(v)
		if err != nil || !valid {
			return w, errValue
		}
		if there {
			w.live.entries++
			w.live.bytes += int64(len(key) + len(value))
		}
		if w.stored, w.group = passed(), group; w.stored.reaches(limit) {
			return w, nil
		}
	}
	w.stored, w.ended = passed(), true
	return w, it.Error()
}
