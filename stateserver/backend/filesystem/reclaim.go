package filesystem

import (
	"github.com/holdfast-io/holdfast/keyedstate"
)

// minGarbage is the threshold for reclaiming memory: even a small table is compacted only once it has more dead bytes than this.
const minGarbage = 4 << 10

// leastShare is the fraction of a chunk, in 256ths, that must be garbage before its live entries are moved and the chunk is
// dropped.
const leastShare = 64

// reclaim frees memory once more than a third of the table's log is dead. It drops a chunk with only dead entries at once.
// Otherwise it picks the chunk with the largest share of garbage, moves that chunk's live entries to the tail, and drops the chunk.
// Each change therefore moves at most one chunk. Nothing is reclaimed while an open snapshot has yet to be written.
func (t *table) reclaim(er *era) {
	if t.dead <= minGarbage || t.dead <= t.used/3 || er.held {
		return
	}
	worst, most := 0, leastShare
	for i := range t.chunks {
		c := &t.chunks[i]
		if c.data == nil || i == t.tail {
			continue
		}
		g := c.garbage(er.full)
		if g == c.used {
			t.drop(i)
			continue
		}
		// A chunk that is half alive costs as many bytes to move as it frees.
		if share := g * 256 / len(c.data); share > most {
			worst, most = i, share
		}
	}
	if t.dead > t.used/3 && worst != 0 {
		t.evacuate(er, worst)
	}
	t.shrinkIndex()
}

// shrink frees every chunk that is mostly garbage, including tombstones that no snapshot needs any more. It must not be called
// while an open snapshot has yet to be written.
func (t *table) shrink(er *era) {
	for i := range t.chunks {
		if c := &t.chunks[i]; c.garbage(er.full) > c.used/2 {
			if i == t.tail {
				t.tail = 0 // chunk 0 has no room, so the next write starts a new chunk
			}
			t.evacuate(er, i)
		}
	}
	t.shrinkIndex()
}

func (t *table) shrinkIndex() {
	if len(t.slots) > keyedstate.MinIndex && t.entries*8 < len(t.slots) {
		t.slots = t.slots.Resized(len(t.slots) / 4)
	}
}

// evacuate moves the live entries of a chunk to the tail, keeping their generations, and drops the chunk.
func (t *table) evacuate(er *era, i int) {
	t.chunks[i].each(0, func(off int, e entry) bool {
		switch {
		case e.dead() != 0:
		case e.isTomb():
			if e.changed() > er.full {
				t.write(e.key(), nil, 0, e.changed(), tombstone)
			}
		default:
			moved := t.write(e.key(), e.value(), e.room(), e.changed(), e.u32(keyLenAt)&heir)
			t.relocate(refOf(i, off), moved)
		}
		return true
	})
	t.drop(i)
}

// `relocate` updates an entry's slot after the entry has moved.
func (t *table) relocate(from, to ref) {
	hash := uint32(keyedstate.HashKey(t.entry(to).key()))
	mask := uint32(len(t.slots) - 1)
	i := hash & mask
	for ref(t.slots[i]) != from {
		i = (i + 1) & mask
	}
	t.slots[i] = uint64(hash)<<32 | uint64(to)
}
