package keyed

import "github.com/holdfast-io/holdfast/keyedstate"

// `flush` is the scratch memory of Apply, kept so that repeated calls allocate nothing.
type flush struct {
	keyedstate.Batch
	undo keyedstate.Undo
	// `scratch` is the buffer in which values of lists, maps and states with a TTL are built.
	scratch []byte
	nowMs   int64
	// `stored` is set if the values are in stored form, as in Load.
	stored bool
}

// `begin` empties the scratch memory.
func (f *flush) begin(nowMs int64, stored bool) {
	f.undo.Reset()
	f.nowMs, f.stored = nowMs, stored
}

// Apply applies the sections in order, as one change. After an error nothing has changed, except that expired entries may be gone.
// Input is copied. nowMs, which comes with the command, is the time for TTLs in ms since 1970. Errors: ErrUnknownSpace,
// ErrUnknownState, ErrMalformed, ErrTypeMismatch, ErrKeyTooLarge, ErrValueTooLarge, ErrTableFull, and ErrStateTooLarge
// (*StateTooLargeError). A state's size is checked only after the last section.
//
// Apply counts as a write under the Store's concurrency rules.
func (s *Store) Apply(id uint64, sections []keyedstate.Section, nowMs int64) error {
	sp, err := s.space(id)
	if err != nil {
		return err
	}
	s.flush.begin(nowMs, false)
	if err := s.flush.apply(sp, sections); err != nil {
		return err
	}
	sp.cleanUp(sections, nowMs)
	sp.tellTimers(sections)
	return nil
}

// Load is like Apply, but takes values in stored form, as returned by Get and Scan. Every op is a PUT, and values with a TTL
// already have their timestamps. Nothing is stamped, and nothing expires. Load returns the errors of Apply.
func (s *Store) Load(id uint64, sections []keyedstate.Section) error {
	sp, err := s.space(id)
	if err != nil {
		return err
	}
	s.flush.begin(0, true)
	sp.timers = nil
	return s.flush.apply(sp, sections)
}

func (f *flush) apply(sp *space, sections []keyedstate.Section) error {
	check := f.Check
	if f.stored {
		check = f.CheckStored
	}
	if err := check(&sp.cfg, sections); err != nil {
		return err
	}
	if f.fits(sp) && f.valuesFit(sp, sections) {
		return f.run(sp, sections, nil) // without an undo log, `run` cannot fail
	}
	err := f.run(sp, sections, &f.undo)
	if err == nil {
		if err = f.limits(sp); err != nil && sp.dropExpired(f.nowMs) {
			err = f.limits(sp) // expired entries must not make a state too large
		}
	}
	if err != nil {
		sp.rollback(&f.undo)
	}
	return err
}

// `fits` reports whether the flush stays within all limits even if every key is new. Most flushes do, and such flushes need no undo
// log for a rollback.
func (f *flush) fits(sp *space) bool {
	for i := range sp.live {
		if f.Bound(i) == 0 {
			continue
		}
		d, limit := &sp.live[i], sp.cfg.States[i].MaxBytes
		if limit > 0 && d.bytes+f.Bound(i) > limit {
			return false
		}
		if d.bytes+d.entries*entryHeader+f.Bound(i) > maxTableBytes {
			return false
		}
	}
	return true
}

// `limits` checks that each state touched by the flush is currently within its size limit.
func (f *flush) limits(sp *space) error {
	for i := range sp.live {
		limit := sp.cfg.States[i].MaxBytes
		if f.Bound(i) > 0 && limit > 0 && sp.live[i].bytes > limit {
			return &keyedstate.StateTooLargeError{StateID: sp.cfg.States[i].ID, Bytes: sp.live[i].bytes, Limit: limit}
		}
	}
	return nil
}

// `run` applies validated sections. If an undo log is given, it also checks the size of each table, and may stop with an error. The
// caller must then roll back.
func (f *flush) run(sp *space, sections []keyedstate.Section, u *keyedstate.Undo) error {
	hashes := f.Hashes()
	for i := range sections {
		sec := &sections[i]
		n := len(sec.Ops)
		if err := f.applySection(sp, f.StateOf(i), f.GroupOf(i), sec, hashes[:n], u); err != nil {
			return err
		}
		hashes = hashes[n:]
	}
	return nil
}

// applySection applies the ops of one section to the state at index si.
func (f *flush) applySection(sp *space, si, named int, sec *keyedstate.Section, hashes []uint64, u *keyedstate.Undo) error {
	d, cfg := &sp.live[si], &sp.cfg.States[si]
	plain := f.stored || cfg.Plain()
	keys, values := sec.Keys, sec.Values
	for i, op := range sec.Ops {
		if i%warmBatch == 0 {
			d.warm(&sp.cfg, named, hashes[i:])
		}
		key, value := keys[:sec.KeyLengths[i]], values[:sec.ValueLengths[i]]
		keys, values = keys[len(key):], values[len(value):]
		group := named
		if group < 0 {
			group = sp.cfg.GroupOf(hashes[i])
		}
		if u != nil && (plain || !u.Has(si, group, hashes[i], key)) {
			old, ok := d.table(group).get(uint32(hashes[i]), key)
			u.Record(si, group, hashes[i], key, old, ok)
		}
		if plain {
			sp.applyOp(d, group, cfg.Type, op, uint32(hashes[i]), key, value)
		} else if err := f.combine(sp, d, group, cfg, op, uint32(hashes[i]), key, value); err != nil {
			return err
		}
		if u != nil && op != keyedstate.OpDelete && d.table(group).full() {
			return wrapf(keyedstate.ErrTableFull, "state %d, key group %d", sec.StateID, int(sp.cfg.Start)+group)
		}
	}
	return nil
}

// applyOp applies one checked op to a plain state.
func (sp *space) applyOp(d *stateData, group int, typ keyedstate.Type, op keyedstate.Op, hash uint32, key, value []byte) {
	if op == keyedstate.OpDelete {
		sp.remove(d, group, hash, key)
		return
	}
	t := sp.writable(d, group)
	bytes, entries := t.bytes, t.entries
	if op == keyedstate.OpPut {
		t.put(hash, key, value)
	} else {
		t.add(typ, op, hash, key, value)
	}
	d.account(t, bytes, entries)
}

// remove deletes a key.
func (sp *space) remove(d *stateData, group int, hash uint32, key []byte) {
	if t := d.table(group); t == nil || t.epoch != sp.epoch {
		if _, ok := t.get(hash, key); !ok {
			return // do not copy a table if there is nothing to delete
		}
	}
	t := sp.writable(d, group)
	bytes, entries := t.bytes, t.entries
	t.remove(hash, key)
	d.account(t, bytes, entries)
}

// `account` updates the state's totals after t has changed. `bytes` and `entries` are t's previous size and entry count.
func (d *stateData) account(t *table, bytes int64, entries int) {
	d.bytes += t.bytes - bytes
	d.entries += int64(t.entries - entries)
	d.rows = d.rows || t.rows
}

// rollback undoes the changes of a refused flush.
func (sp *space) rollback(u *keyedstate.Undo) {
	u.Rollback(func(si, group int, hash uint32, key, value []byte) {
		sp.applyOp(&sp.live[si], group, keyedstate.TypeOther, keyedstate.OpPut, hash, key, value)
	}, func(si, group int, hash uint32, key []byte) {
		sp.remove(&sp.live[si], group, hash, key)
	})
}
