package filesystem

import (
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// errClosed is the error that a State returns after Close.
var errClosed = errors.New("the state is closed")

// state implements [backend.State].
//
// mu keeps the owner from changing the state while the goroutine of an open snapshot is collecting entries. Entries from before a
// cut never change, so that goroutine copies the collected entries without holding mu. Get and Scan change nothing, and take no
// lock.
type state struct {
	cfg keyedstate.SpaceConfig
	err error // why the state is unusable

	mu     sync.Mutex
	states []stateData // by index in cfg.States
	era    era
	open   *snapshot // nil: none is
	chains chains
	memory footprint

	batch keyedstate.Batch
	undo  keyedstate.Undo
	// `merged` is a scratch buffer for `combine`. nowMs is the time of the current batch.
	merged []byte
	nowMs  int64
	clean  cleaner
	round  round
}

// stateData is one named state: a table for each key group, and their totals.
type stateData struct {
	groups  []*table // indexed by key group minus Start; nil means an empty table
	bytes   int64
	entries int64
	rows    bool // a table has had rows
}

func newState(cfg keyedstate.SpaceConfig) *state {
	s := &state{cfg: cfg, states: make([]stateData, len(cfg.States)), era: era{gen: 1}}
	for i := range s.states {
		s.states[i].groups = make([]*table, cfg.End-cfg.Start)
	}
	return s
}

// `table` returns the table of a key group, ready to be modified.
func (s *state) table(si, group int) *table {
	t := s.states[si].groups[group]
	if t == nil {
		t = newTable(0, &s.memory)
		s.states[si].groups[group] = t
	}
	return t
}

// Get implements [backend.State].
func (s *state) Get(stateID uint32, keyGroup int64, keyLengths []uint32, keys []byte, dst *keyedstate.Values, nowMs int64) error {
	if s.err != nil {
		return s.err
	}
	si, err := s.cfg.StateIndex(stateID)
	if err != nil {
		return err
	}
	named, err := s.cfg.CheckKeys(keyGroup, keyLengths, keys)
	if err != nil {
		return err
	}
	before := *dst
	for more := true; more && len(keyLengths) > 0; {
		n := min(len(keyLengths), warmBatch)
		if keys, more, err = s.getBatch(si, named, keyLengths[:n], keys, dst, len(before.Values), nowMs); err != nil {
			*dst = before
			return err
		}
		keyLengths = keyLengths[n:]
	}
	return nil
}

// getBatch looks up at most warmBatch keys and returns the remaining keys. The result `more` is false once dst is full. `from` is
// the offset at which the values of this Get begin.
func (s *state) getBatch(si, named int, lengths []uint32, keys []byte, dst *keyedstate.Values, from int, nowMs int64) (rest []byte, more bool, err error) {
	d, cfg := &s.states[si], &s.cfg.States[si]
	var hashes [warmBatch]uint64
	var groups [warmBatch]int
	rest = keys
	for i, n := range lengths {
		hashes[i] = keyedstate.HashKey(rest[:n])
		rest = rest[n:]
		groups[i] = named
		if named < 0 {
			groups[i] = s.cfg.GroupOf(hashes[i])
			if uint(groups[i]) >= uint(len(d.groups)) {
				return nil, false, s.cfg.ForeignKey(hashes[i])
			}
		}
	}
	d.warm(groups[:len(lengths)], hashes[:len(lengths)])
	for i, n := range lengths {
		value, ok := d.groups[groups[i]].get(uint32(hashes[i]), keys[:n])
		if ok && cfg.TTLMs > 0 && nowMs != 0 {
			value, ok = cfg.Visible(nil, value, nowMs)
		}
		if !dst.Add(value, ok, from) {
			return nil, false, nil
		}
		keys = keys[n:]
	}
	return rest, true, nil
}

// MayHaveRows reports whether a state may contain lists, maps or values that are split into several rows (see package byentry). si
// is the state's index in the configuration.
func (s *state) MayHaveRows(si int) bool { return s.states[si].rows }

// Bytes implements [backend.State].
func (s *state) Bytes(stateID uint32) (bytes, entries int64, err error) {
	si, err := s.cfg.StateIndex(stateID)
	if err != nil {
		return 0, 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.states[si].bytes, s.states[si].entries, nil
}

// Entries implements [timers.Table].
func (s *state) Entries(stateID uint32) int64 {
	_, n, err := s.Bytes(stateID)
	if err != nil {
		return 0
	}
	return n
}

// Cut implements [backend.State].
func (s *state) Cut(checkpoint uint64) (backend.Snapshot, error) {
	if s.err != nil {
		return nil, s.err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.open != nil:
		return nil, fmt.Errorf("cannot cut checkpoint %d: an earlier snapshot is still open", checkpoint)
	case s.era.gen == math.MaxUint32:
		return nil, fmt.Errorf("cannot cut checkpoint %d: the state has already been cut %d times, which is the limit", checkpoint, s.era.gen)
	}
	sn := &snapshot{s: s, checkpoint: checkpoint, gen: s.era.gen, logged: s.era.logged, tombs: s.era.tombs, entries: make([]int64, len(s.states))}
	for i := range s.states {
		sn.entries[i] = s.states[i].entries
		sn.bytes += s.states[i].bytes
	}
	sn.forget()
	s.era.gen++
	s.era.held, s.open = true, sn
	return sn, nil
}

// Close implements [backend.State].
func (s *state) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = errClosed
	for i := range s.states {
		s.states[i] = stateData{groups: make([]*table, len(s.states[i].groups))}
	}
	return nil
}
