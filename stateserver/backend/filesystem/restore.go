package filesystem

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// restoredGen is the generation of everything that was restored.
const restoredGen = 1

// checkEvery is how many entries are read between two checks of the context.
const checkEvery = 1 << 14

// Restore implements [backend.State]. The restored entries belong to generation 1, which is then sealed, so that the first cut
// contains no restored entry.
func (s *state) Restore(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle) error {
	if s.err != nil {
		return s.err
	}
	c := &chain{}
	for i, h := range handles {
		if err := s.restoreFile(ctx, files, h, i == 0); err != nil {
			s.err = fmt.Errorf("the state was not restored: %w", err)
			return err
		}
		c.parts = append(c.parts, part{handle: h, to: restoredGen, merged: true})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(c.parts) > 0 {
		s.era.gen, s.era.full = restoredGen+1, restoredGen
		s.chains.restored = c
	}
	return nil
}

// restoreFile applies one file on top of the current content.
func (s *state) restoreFile(ctx context.Context, files backend.Files, h *holdfastv1.StateHandle, first bool) error {
	f, err := openFile(ctx, &s.cfg, files, h)
	if err != nil {
		return err
	}
	defer func() { _ = f.close() }() // it was only read
	if f.header.full != first {
		return f.damaged("this part does not belong at this position of the snapshot")
	}
	if first {
		s.presize(f.header.entries, h.Size)
	}
	restoring := era{gen: restoredGen}
	for n := 0; ; n++ {
		if n%checkEvery == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		more, err := f.next()
		if err != nil || !more {
			return err
		}
		s.set(&restoring, f.si, int(f.group-s.cfg.Start), f.key, f.value, f.removed)
		if err := s.tellSize(); err != nil {
			return err
		}
	}
}

// `presize` grows the tables to their final size, assuming that keys are spread evenly. The number of entries is capped by the
// file's size, because each entry takes at least three bytes of the file.
func (s *state) presize(entries []int64, size uint64) {
	for si := range s.states {
		groups := s.states[si].groups
		each := 0
		if len(groups) > 0 {
			each = int(min(uint64(entries[si]), size/3) / uint64(len(groups)))
		}
		if each < keyedstate.MinIndex {
			continue
		}
		for g := range groups {
			groups[g] = newTable(each+each/16, &s.memory)
		}
	}
}

// `set` changes one key outside a batch.
func (s *state) set(er *era, si, group int, key, value []byte, removed bool) {
	t := s.table(si, group)
	d := &s.states[si]
	bytes, entries := t.bytes, t.entries
	hash := uint32(keyedstate.HashKey(key))
	if removed {
		t.remove(er, hash, key)
	} else {
		t.put(er, hash, key, value)
	}
	d.bytes += t.bytes - bytes
	d.entries += int64(t.entries - entries)
	d.rows = d.rows || t.rows
}

// Load implements [backend.State]. The next snapshot treats the loaded entries as new.
func (s *state) Load(ctx context.Context, from backend.Entries) error {
	if s.err != nil {
		return s.err
	}
	for n := 0; from.Next(); n++ {
		if n%checkEvery == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if err := s.load(from.Entry()); err != nil {
			return err
		}
	}
	return from.Err()
}

func (s *state) load(e backend.Entry) error {
	si, err := s.cfg.StateIndex(e.StateID)
	if err != nil {
		return err
	}
	if e.KeyGroup < s.cfg.Start || e.KeyGroup >= s.cfg.End {
		return nil
	}
	if err := s.cfg.States[si].CheckStored(e.Value); err != nil {
		return fmt.Errorf("%w: %w", keyedstate.ErrTypeMismatch, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.set(&s.era, si, int(e.KeyGroup-s.cfg.Start), e.Key, e.Value, false)
	return s.tellSize()
}
