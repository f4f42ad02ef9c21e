package filesystem

import (
	"fmt"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// Apply implements [backend.State]. Like keyed.Store.Apply, it may remove expired entries even if it refuses the batch.
func (s *state) Apply(sections []keyedstate.Section, nowMs int64) error {
	if s.err != nil {
		return s.err
	}
	if err := s.batch.Check(&s.cfg, sections); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nowMs, s.round.busy = nowMs, true
	if err := s.apply(sections); err != nil {
		return err
	}
	s.cleanUp(sections)
	_ = s.tellSize() // the owner checks the budget itself
	return nil
}

func (s *state) apply(sections []keyedstate.Section) error {
	if s.fits() && s.valuesFit(sections) {
		return s.run(sections, nil) // without an undo log, `run` cannot fail
	}
	s.undo.Reset()
	err := s.run(sections, &s.undo)
	if err == nil {
		if err = s.limits(); err != nil && s.dropExpired() {
			err = s.limits() // expired entries must not make a state too large
		}
	}
	if err != nil {
		s.rollback()
	}
	return err
}

// safeBytes is a state size below which no table of the state can run out of chunks.
const safeBytes = 1 << 30

// `fits` reports whether the batch stays within all limits even if every key is new.
func (s *state) fits() bool {
	for i := range s.states {
		bound := s.batch.Bound(i)
		if bound == 0 {
			continue
		}
		after, limit := s.states[i].bytes+bound, s.cfg.States[i].MaxBytes
		if limit > 0 && after > limit || after > safeBytes {
			return false
		}
	}
	return true
}

// `limits` checks the current sizes of the states that the batch touched.
func (s *state) limits() error {
	for i := range s.states {
		limit := s.cfg.States[i].MaxBytes
		if s.batch.Bound(i) > 0 && limit > 0 && s.states[i].bytes > limit {
			return &keyedstate.StateTooLargeError{StateID: s.cfg.States[i].ID, Bytes: s.states[i].bytes, Limit: limit}
		}
	}
	return nil
}

// `run` applies validated sections. If given an undo log, it also watches the size of each table and may stop with an error. The
// caller must then roll the batch back.
func (s *state) run(sections []keyedstate.Section, u *keyedstate.Undo) error {
	hashes := s.batch.Hashes()
	for i := range sections {
		n := len(sections[i].Ops)
		if err := s.applySection(s.batch.StateOf(i), s.batch.GroupOf(i), &sections[i], hashes[:n], u); err != nil {
			return err
		}
		hashes = hashes[n:]
	}
	return nil
}

func (s *state) applySection(si, named int, sec *keyedstate.Section, hashes []uint64, u *keyedstate.Undo) error {
	var groups [warmBatch]int
	cfg := &s.cfg.States[si]
	plain := cfg.Plain()
	keys, values := sec.Keys, sec.Values
	for len(hashes) > 0 {
		n := min(len(hashes), warmBatch)
		for i, h := range hashes[:n] {
			groups[i] = named
			if named < 0 {
				groups[i] = s.cfg.GroupOf(h)
			}
		}
		s.states[si].warm(groups[:n], hashes[:n])
		at := len(sec.Ops) - len(hashes)
		for i, h := range hashes[:n] {
			key, value := keys[:sec.KeyLengths[at+i]], values[:sec.ValueLengths[at+i]]
			keys, values = keys[len(key):], values[len(value):]
			if u != nil {
				if t := s.table(si, groups[i]); t.full() {
					return fmt.Errorf("%w: state %d, key group %d", keyedstate.ErrTableFull, sec.StateID, int(s.cfg.Start)+groups[i])
				}
				if plain || !u.Has(si, groups[i], h, key) {
					old, ok := s.states[si].groups[groups[i]].get(uint32(h), key)
					u.Record(si, groups[i], h, key, old, ok)
				}
			}
			if plain {
				s.applyOp(si, groups[i], sec.Ops[at+i], uint32(h), key, value)
			} else if err := s.applyKind(si, groups[i], sec.Ops[at+i], uint32(h), key, value); err != nil {
				return err
			}
		}
		hashes = hashes[n:]
	}
	return nil
}

// applyOp applies one checked op.
func (s *state) applyOp(si, group int, op keyedstate.Op, hash uint32, key, operand []byte) {
	d := &s.states[si]
	t := s.table(si, group)
	bytes, entries := t.bytes, t.entries
	switch op {
	case keyedstate.OpPut:
		t.put(&s.era, hash, key, operand)
	case keyedstate.OpDelete:
		t.remove(&s.era, hash, key)
	default:
		s.combine(t, s.cfg.States[si].Type, op, hash, key, operand)
	}
	d.bytes += t.bytes - bytes
	d.entries += int64(t.entries - entries)
	d.rows = d.rows || t.rows
}

// `combine` applies an op whose result depends on the existing value.
func (s *state) combine(t *table, typ keyedstate.Type, op keyedstate.Op, hash uint32, key, operand []byte) {
	old, found := t.get(hash, key)
	value, exists := keyedstate.Merge(typ, op, s.merged[:0], old, found, operand)
	s.merged = value
	if exists {
		t.put(&s.era, hash, key, value)
	} else {
		t.remove(&s.era, hash, key)
	}
}

// rollback undoes the changes of a refused batch.
func (s *state) rollback() {
	s.undo.Rollback(func(si, group int, hash uint32, key, value []byte) {
		s.applyOp(si, group, keyedstate.OpPut, hash, key, value)
	}, func(si, group int, hash uint32, key []byte) {
		s.applyOp(si, group, keyedstate.OpDelete, hash, key, nil)
	})
}
