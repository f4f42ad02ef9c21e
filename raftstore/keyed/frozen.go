package keyed

import "github.com/holdfast-io/holdfast/keyedstate"

// Frozen is an immutable state of a space. Any number of goroutines may read a Frozen without a lock, regardless of later changes
// to the Store.
type Frozen struct {
	cfg    keyedstate.SpaceConfig
	states []stateData
}

// Frozen returns a frozen version of a space, which can be read without a lock. The call itself counts as a read of the Store.
// Errors: ErrUnknownSpace, ErrUnknownVersion (also for version 0, because the live state is not immutable).
func (s *Store) Frozen(id, version uint64) (*Frozen, error) {
	sp, err := s.space(id)
	if err != nil {
		return nil, err
	}
	i, ok := sp.find(version)
	if !ok {
		return nil, wrapf(ErrUnknownVersion, "%d", version)
	}
	return &Frozen{cfg: sp.cfg, states: sp.versions[i].states}, nil
}

// Get is like Store.Get, on this frozen version.
func (f *Frozen) Get(stateID uint32, keyGroup int64, keyLengths []uint32, keys []byte, dst *keyedstate.Values) error {
	return getColumns(&f.cfg, f.states, stateID, keyGroup, keyLengths, keys, dst)
}

// Scan is like Store.Scan, on this frozen version.
func (f *Frozen) Scan(stateID uint32, after keyedstate.Cursor, limit, maxBytes int) (page keyedstate.Page, next keyedstate.Cursor, done bool, err error) {
	return scanPage(&f.cfg, f.states, stateID, after, limit, maxBytes)
}

// Bytes is like Store.Bytes, on this frozen version.
func (f *Frozen) Bytes(stateID uint32) (bytes, entries int64, err error) {
	i, err := f.cfg.StateIndex(stateID)
	if err != nil {
		return 0, 0, err
	}
	return f.states[i].bytes, f.states[i].entries, nil
}
