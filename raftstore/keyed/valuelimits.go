package keyed

import (
	"github.com/holdfast-io/holdfast/internal/statevalue"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// valuesFit reports whether no list or map can become too large, even if all operands for the state went to that one value. Most
// flushes fit.
func (f *flush) valuesFit(sp *space, sections []keyedstate.Section) bool {
	hashes := f.Hashes()
	for i := range sections {
		sec, si := &sections[i], f.StateOf(i)
		limit := int64(sp.cfg.MaxValueBytes)
		if sp.cfg.States[si].Kind != keyedstate.KindValue && !f.stored {
			keys := sec.Keys
			for j, op := range sec.Ops {
				key := keys[:sec.KeyLengths[j]]
				keys = keys[len(key):]
				if !keyedstate.Grows(op) {
					continue
				}
				group := f.GroupOf(i)
				if group < 0 {
					group = sp.cfg.GroupOf(hashes[j])
				}
				old, _ := sp.live[si].table(group).get(uint32(hashes[j]), key)
				if int64(len(old))+f.Grown(si) > limit {
					return false
				}
			}
		}
		hashes = hashes[len(sec.Ops):]
	}
	return true
}

// `combine` applies one validated op to a list, a map or a state with a TTL. Errors: ErrValueTooLarge. ErrMalformed is impossible,
// since a state holds only checked values.
func (f *flush) combine(sp *space, d *stateData, group int, cfg *keyedstate.StateConfig, op keyedstate.Op, hash uint32, key, operand []byte) error {
	if op == keyedstate.OpDelete {
		sp.remove(d, group, hash, key)
		return nil
	}
	t := statevalue.TTL{Ms: cfg.TTLMs, NowMs: f.nowMs}
	old, found := d.table(group).get(hash, key)
	var kept bool
	var err error
	if op == keyedstate.OpAppend && found && !statevalue.HeadExpired(old, t) {
		if f.scratch, err = statevalue.StampList(f.scratch[:0], operand, t); err != nil {
			return wrapf(keyedstate.ErrMalformed, "state %d: %v", cfg.ID, err)
		}
		return f.extend(sp, d, group, cfg, hash, key, old)
	}
	if f.scratch, kept, err = cfg.Combine(f.scratch[:0], op, old, found, operand, f.nowMs); err != nil {
		return err
	}
	switch {
	case kept && len(f.scratch) > int(sp.cfg.MaxValueBytes):
		return valueTooLarge(cfg, key, len(f.scratch), sp.cfg.MaxValueBytes)
	case kept:
		sp.applyOp(d, group, keyedstate.TypeOther, keyedstate.OpPut, hash, key, f.scratch)
	case found:
		sp.remove(d, group, hash, key)
	}
	return nil
}

// `extend` appends the content of f.scratch to the value of a key.
func (f *flush) extend(sp *space, d *stateData, group int, cfg *keyedstate.StateConfig, hash uint32, key, old []byte) error {
	if size := len(old) + len(f.scratch); size > int(sp.cfg.MaxValueBytes) {
		return valueTooLarge(cfg, key, size, sp.cfg.MaxValueBytes)
	}
	if len(f.scratch) == 0 {
		return nil
	}
	t := sp.writable(d, group)
	bytes := t.bytes
	t.extend(hash, key, f.scratch)
	d.account(t, bytes, t.entries)
	return nil
}

func valueTooLarge(cfg *keyedstate.StateConfig, key []byte, size int, limit uint32) error {
	return &keyedstate.ValueTooLargeError{StateID: cfg.ID, Key: keyedstate.ShowKey(key), KeyBytes: len(key), Bytes: size, Limit: int(limit)}
}
