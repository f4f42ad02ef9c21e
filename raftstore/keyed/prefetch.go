package keyed

import "github.com/holdfast-io/holdfast/keyedstate"

// warmBatch is the number of keys that `warm` prefetches at a time. In a state that exceeds the processor's caches, each lookup
// waits for two dependent memory accesses, first to the slot and then to the entry. `warm` makes these accesses for a whole batch
// in advance, so that the processor overlaps them. DESIGN.md reports the speedup. A small state loses nothing.
const warmBatch = 32

// `warm` prefetches the slots and entries of up to warmBatch keys, given their hashes. It first reads the slot at which each search
// begins, and then the entry of the first slot with a matching hash. The result is meaningless; returning it only keeps the loads
// from being optimized away.
func (d *stateData) warm(cfg *keyedstate.SpaceConfig, named int, hashes []uint64) (sink byte) {
	if d.groups == nil {
		return 0
	}
	var slots [warmBatch]uint64
	var tables [warmBatch]*table
	hashes = hashes[:min(len(hashes), warmBatch)]
	for i, hash := range hashes {
		group := named
		if group < 0 {
			group = cfg.GroupOf(hash)
		}
		if t := d.groups[group]; t != nil {
			tables[i] = t
			slots[i] = t.slots[uint32(hash)&uint32(len(t.slots)-1)]
		}
	}
	for i, hash := range hashes {
		if s := slots[i]; s != 0 && uint32(s>>32) != uint32(hash) {
			slots[i] = tables[i].slots.Seek(uint32(hash))
		}
	}
	for i := range hashes {
		if slots[i] != 0 {
			sink ^= tables[i].arena[uint32(slots[i])-1]
		}
	}
	return sink
}
