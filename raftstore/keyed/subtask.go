package keyed

import "github.com/holdfast-io/holdfast/keyedstate"

// Subtask is the state of one subtask in the Store, with the methods of a state backend. A Subtask is valid while its space exists,
// and follows the Store's rules for concurrent reads and writes.
type Subtask struct {
	store   *Store
	id      uint64
	version uint64
}

// Subtask returns a subtask's state in the given version, and the subtask's configuration. Version 0 is the live state. Errors:
// ErrUnknownSpace.
func (s *Store) Subtask(id, version uint64) (Subtask, *keyedstate.SpaceConfig, error) {
	sp, err := s.space(id)
	if err != nil {
		return Subtask{}, nil, err
	}
	return Subtask{s, id, version}, &sp.cfg, nil
}

// MayHaveRows reports whether a state may contain rows of divided lists or maps. `state` is the state's index in the configuration.
func (t Subtask) MayHaveRows(state int) bool {
	sp, err := t.store.space(t.id)
	if err != nil {
		return false
	}
	states, err := sp.states(t.version)
	return err == nil && states[state].rows
}

// Apply is Store.Apply.
func (t Subtask) Apply(sections []keyedstate.Section, nowMs int64) error {
	return t.store.Apply(t.id, sections, nowMs)
}

// Get is like Store.Get, but checks TTLs against nowMs. If nowMs is 0, Get also returns expired entries.
func (t Subtask) Get(stateID uint32, keyGroup int64, keyLengths []uint32, keys []byte, dst *keyedstate.Values, nowMs int64) error {
	dst.NowMs = nowMs
	return t.store.Get(t.id, t.version, stateID, keyGroup, keyLengths, keys, dst)
}

// Scan is Store.Scan.
func (t Subtask) Scan(stateID uint32, after keyedstate.Cursor, limit, maxBytes int) (page keyedstate.Page, next keyedstate.Cursor, done bool, err error) {
	return t.store.Scan(t.id, t.version, stateID, after, limit, maxBytes)
}
