package filesystem

// warmBatch is how many lookups are prefetched at a time. A lookup in a state that exceeds the processor's caches needs two
// dependent memory accesses. `warm` makes these accesses for a whole batch first, so that the processor overlaps the accesses (as
// in raftstore/keyed).
const warmBatch = 32

// `warm` prefetches the slots and entries of up to warmBatch keys. It first touches every slot at which a search begins, and then
// the entry of the first slot with a matching hash. The result is meaningless; it keeps the loads from being optimized away.
func (d *stateData) warm(groups []int, hashes []uint64) (sink byte) {
	var slots [warmBatch]uint64
	var tables [warmBatch]*table
	for i, h := range hashes {
		if t := d.groups[groups[i]]; t != nil {
			tables[i] = t
			slots[i] = t.slots[uint32(h)&uint32(len(t.slots)-1)]
		}
	}
	for i, h := range hashes {
		if s := slots[i]; s != 0 && uint32(s>>32) != uint32(h) {
			slots[i] = tables[i].slots.Seek(uint32(h))
		}
	}
	for i, s := range slots[:len(hashes)] {
		if s != 0 {
			sink ^= tables[i].entry(ref(s))[0]
		}
	}
	return sink
}
