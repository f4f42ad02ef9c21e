package keyed

import (
	"github.com/holdfast-io/holdfast/keyedstate"
)

// Get looks up keys of one state in the given version. Version 0 is the live state. Get appends one row for each key to dst, in
// order, up to dst.MaxBytes. keyGroup is ByHash, or the key group of a co-partitioned space. Values are copied. After an error, dst
// is unchanged. Errors: ErrUnknownSpace, ErrUnknownVersion, ErrUnknownState, ErrMalformed, ErrKeyTooLarge.
//
// Reads of the live state may run concurrently with each other, but not with the writer.
func (s *Store) Get(id, version uint64, stateID uint32, keyGroup int64, keyLengths []uint32, keys []byte, dst *keyedstate.Values) error {
	sp, err := s.space(id)
	if err != nil {
		return err
	}
	states, err := sp.states(version)
	if err != nil {
		return err
	}
	return getColumns(&sp.cfg, states, stateID, keyGroup, keyLengths, keys, dst)
}

// getColumns implements Get on the given states.
func getColumns(cfg *keyedstate.SpaceConfig, states []stateData, stateID uint32, keyGroup int64, keyLengths []uint32, keys []byte, dst *keyedstate.Values) error {
	si, err := cfg.StateIndex(stateID)
	if err != nil {
		return err
	}
	named, err := cfg.CheckKeys(keyGroup, keyLengths, keys)
	if err != nil {
		return err
	}
	before := *dst
	for more := true; more && len(keyLengths) > 0; {
		n := min(len(keyLengths), warmBatch)
		if keys, more, err = getBatch(cfg, si, &states[si], named, keyLengths[:n], keys, dst, len(before.Values)); err != nil {
			*dst = before
			return err
		}
		keyLengths = keyLengths[n:]
	}
	return nil
}

// getBatch looks up at most warmBatch keys and returns the remaining keys. The result `more` is false once dst is full. `from` is
// the offset at which the values of this Get begin.
func getBatch(cfg *keyedstate.SpaceConfig, si int, d *stateData, named int, lengths []uint32, keys []byte, dst *keyedstate.Values, from int) (rest []byte, more bool, err error) {
	var hashes [warmBatch]uint64
	rest = keys
	for i, n := range lengths {
		hashes[i] = keyedstate.HashKey(rest[:n])
		rest = rest[n:]
		if named < 0 {
			if _, err := cfg.OwnGroup(hashes[i]); err != nil {
				return nil, false, err
			}
		}
	}
	d.warm(cfg, named, hashes[:len(lengths)])
	for i, n := range lengths {
		group := named
		if group < 0 {
			group = cfg.GroupOf(hashes[i])
		}
		value, ok := d.table(group).get(uint32(hashes[i]), keys[:n])
		if ok && dst.NowMs != 0 {
			value, ok = cfg.States[si].Visible(nil, value, dst.NowMs)
		}
		if !dst.Add(value, ok, from) {
			return nil, false, nil
		}
		keys = keys[n:]
	}
	return rest, true, nil
}
