package keyed

import (
	"slices"
	"sync"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/timers"
)

// A space is the keyed state of one subtask.
type space struct {
	cfg  keyedstate.SpaceConfig // normalized
	live []stateData            // by index in cfg.States
	// `versions` holds the frozen versions in ascending order. Neither an element nor any table that it refers to is ever changed.
	versions []image
	// `epoch` increases whenever the live tables become shared with something immutable. A live table of an older epoch is cloned
	// before a write.
	epoch uint64
	clean cleaner

	// `timers` caches the next timers of each state that was queried, by state id. The mutex is needed because readers may query
	// concurrently.
	timersMu sync.Mutex
	timers   map[uint32]*timers.Index
}

// stateData holds one state: a table for each key group, and the totals of those tables.
type stateData struct {
	groups  []*table // indexed by key group - Start; a nil slice or element means empty
	bytes   int64    // the total size of the live entries' keys and values
	entries int64
	// `rows` is set if the state has held rows of divided lists or maps since this copy of the state was created. If `rows` is not
	// set, there is no need to look for rows.
	rows bool
}

// `image` holds the contents of a space: either a frozen version or, in a View, the live state as version 0.
type image struct {
	version uint64
	states  []stateData
}

// `table` returns the table of key group i, relative to Start, or nil if that group is empty.
func (d *stateData) table(i int) *table {
	if d.groups == nil {
		return nil
	}
	return d.groups[i]
}

// `writable` returns the table of key group i, ready to be changed. It creates a missing table, and clones a shared one.
func (sp *space) writable(d *stateData, i int) *table {
	if d.groups == nil {
		d.groups = make([]*table, sp.cfg.End-sp.cfg.Start)
	}
	t := d.groups[i]
	switch {
	case t == nil:
		t = newTable(sp.epoch)
		d.groups[i] = t
	case isShared(t, sp.epoch):
		t = t.clone(sp.epoch)
		d.groups[i] = t
	}
	return t
}

// `share` returns a copy of the states with new directories that point to the same tables. The caller must raise the epoch of the
// space that keeps writing, so that the space clones the shared tables before changing those tables.
func share(states []stateData) []stateData {
	out := slices.Clone(states)
	for i := range out {
		out[i].groups = slices.Clone(out[i].groups)
	}
	return out
}

// `find` returns the position of the given version, or the position at which that version would be inserted.
func (sp *space) find(version uint64) (int, bool) {
	return slices.BinarySearchFunc(sp.versions, version, func(im image, v uint64) int {
		if im.version < v {
			return -1
		}
		if im.version > v {
			return 1
		}
		return 0
	})
}

// `states` returns the contents of the given version. Version 0 is the live state.
func (sp *space) states(version uint64) ([]stateData, error) {
	if version == 0 {
		return sp.live, nil
	}
	i, ok := sp.find(version)
	if !ok {
		return nil, wrapf(ErrUnknownVersion, "%d", version)
	}
	return sp.versions[i].states, nil
}

// isShared reports whether a version or a View may refer to the live table t. If so, the writer must copy t before changing it
// (invariant 8).
func isShared(t *table, epoch uint64) bool { return t.epoch != epoch }
