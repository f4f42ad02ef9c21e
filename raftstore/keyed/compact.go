package keyed

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// minGarbage is the threshold for compaction: even a small arena is compacted only once it has more dead bytes than this.
const minGarbage = 1 << 10

// appendEntry writes an entry at the end of the arena, and returns the entry's offset. The parameter `room` is the capacity for the
// value, in bytes.
func (t *table) appendEntry(key, value []byte, room int) uint32 {
	off := len(t.arena)
	size := entryHeader + len(key) + room
	t.reserve(size)
	t.arena = t.arena[:off+size]
	e := t.arena[off:]
	binary.LittleEndian.PutUint32(e, uint32(len(key)))
	binary.LittleEndian.PutUint32(e[valueLenAt:], uint32(len(value)))
	binary.LittleEndian.PutUint32(e[valueCapAt:], uint32(room))
	copy(e[entryHeader:], key)
	copy(e[entryHeader+len(key):], value)
	return uint32(off)
}

// reserve makes room for n more bytes in the arena.
func (t *table) reserve(n int) {
	if cap(t.arena)-len(t.arena) >= n {
		return
	}
	// maybeCompact lets the arena grow to 4/3 of the live bytes. Growing the capacity by half leaves room for that, so a table of
	// steady size stops reallocating.
	grown := make([]byte, len(t.arena), len(t.arena)+len(t.arena)/2+n+64)
	copy(grown, t.arena)
	t.arena = grown
}

// entrySize returns the number of arena bytes that the entry at offset `off` occupies, whether the entry is live or dead.
func (t *table) entrySize(off int) int {
	e := t.arena[off:]
	keyLen := binary.LittleEndian.Uint32(e) &^ deadBit
	return entryHeader + int(keyLen) + int(binary.LittleEndian.Uint32(e[valueCapAt:]))
}

// `dead` reports whether no slot refers to the entry at offset `off`.
func (t *table) dead(off int) bool {
	return binary.LittleEndian.Uint32(t.arena[off:])&deadBit != 0
}

// kill marks an entry as garbage.
func (t *table) kill(off uint32) {
	t.garbage += t.entrySize(int(off))
	e := t.arena[off:]
	binary.LittleEndian.PutUint32(e, binary.LittleEndian.Uint32(e)|deadBit)
}

// `each` calls f for every live entry in arena order, until f returns false. A nil table is empty.
func (t *table) each(f func(off uint32, key, value []byte) bool) {
	if t == nil {
		return
	}
	for off := 0; off < len(t.arena); off += t.entrySize(off) {
		if !t.dead(off) && !f(uint32(off), t.key(uint32(off)), t.value(uint32(off))) {
			return
		}
	}
}

// maybeCompact compacts the arena when more than a quarter of the arena is garbage, which amortizes each compaction over the
// changes since the last one.
func (t *table) maybeCompact() {
	if t.garbage > minGarbage && t.garbage > len(t.arena)/4 {
		t.compact()
	}
}

// `compact` slides the live entries to the front of the arena, in place and in order, and gives memory back if most of the arena is
// no longer needed.
func (t *table) compact() {
	to := 0
	for off := 0; off < len(t.arena); {
		size := t.entrySize(off)
		if !t.dead(off) {
			if to != off {
				t.relocate(uint32(off), uint32(to))
				copy(t.arena[to:], t.arena[off:off+size])
			}
			to += size
		}
		off += size
	}
	t.arena = t.arena[:to]
	t.garbage = 0
	if cap(t.arena) > 4*len(t.arena)+4*minGarbage {
		t.arena = append(make([]byte, 0, len(t.arena)+len(t.arena)/2), t.arena...)
	}
	if len(t.slots) > keyedstate.MinIndex && t.entries*8 < len(t.slots) {
		t.slots = t.slots.Resized(len(t.slots) / 4)
	}
}

// `relocate` updates the slot of the entry at offset `off` so that the slot points to offset `to`.
func (t *table) relocate(off, to uint32) {
	mask := uint32(len(t.slots) - 1)
	i := uint32(xxhash.Sum64(t.key(off))) & mask
	for uint32(t.slots[i]) != off+1 {
		i = (i + 1) & mask
	}
	t.slots[i] = t.slots[i]&^(1<<32-1) | uint64(to+1)
}
