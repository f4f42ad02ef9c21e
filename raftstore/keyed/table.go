package keyed

import (
	"encoding/binary"
	"slices"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// An entry in the arena consists of: key length, value length, value capacity (uint32 each, little endian), key, value, unused
// capacity.
const (
	entryHeader = 12
	valueLenAt  = 4
	valueCapAt  = 8

	// deadBit in the key length marks an entry that no slot refers to.
	deadBit = 1 << 31
	// maxTableBytes limits the sum of entryHeader + key + value over the live entries. That sum depends only on the contents, so
	// replicas agree on the sum even if they hold different amounts of garbage. Even with the slack and garbage that compact.go
	// allows, the arena stays addressable by a uint32.
	maxTableBytes = 512 << 20
)

// A table holds the entries of one state in one key group, without a pointer for each key. `slots` is an open-addressing index with
// linear probing over the entries in one arena. A slot is either 0 or hash<<32 | offset+1, where hash is the low 32 bits of the
// key's hash. A probe therefore touches the arena only if the hashes match, and growing the index reads no key.
type table struct {
	// `epoch` is the space's epoch at the time when the space became the table's only owner. The table may be changed only while
	// this value equals space.epoch.
	epoch   uint64
	slots   keyedstate.Index
	arena   []byte
	entries int   // live
	bytes   int64 // the total size of the live entries' keys and values
	garbage int   // arena bytes of dead entries
	rows    bool  // set if the table has ever held a row of a divided list or map
}

func newTable(epoch uint64) *table {
	return &table{epoch: epoch, slots: make(keyedstate.Index, keyedstate.MinIndex)}
}

// `clone` returns a copy of the table that belongs to the given epoch.
func (t *table) clone(epoch uint64) *table {
	c := *t
	c.epoch = epoch
	c.slots = slices.Clone(t.slots)
	// The clone keeps some of the spare capacity, so that the next new entry does not copy the arena a second time.
	spare := t.arena[:min(cap(t.arena), len(t.arena)+len(t.arena)/8+64)]
	c.arena = append([]byte(nil), spare...)[:len(t.arena)]
	return &c
}

// logicalBytes returns the size that maxTableBytes limits.
func (t *table) logicalBytes() int64 { return t.bytes + int64(t.entries)*entryHeader }

// `find` returns the slot of `key` and the offset of the key's entry. If the key is absent, `find` returns the free slot where the
// key would go. `hash` is the low half of the key's hash.
func (t *table) find(hash uint32, key []byte) (slot, off uint32, ok bool) {
	slots, mask := t.slots, uint32(len(t.slots)-1)
	for i := hash & mask; ; i = (i + 1) & mask {
		s := slots[i]
		if s == 0 {
			return i, 0, false
		}
		if uint32(s>>32) == hash {
			off = uint32(s) - 1
			if string(t.key(off)) == string(key) {
				return i, off, true
			}
		}
	}
}

// `key` returns the key of a live entry, without copying it.
func (t *table) key(off uint32) []byte {
	e := t.arena[off:]
	return e[entryHeader : entryHeader+binary.LittleEndian.Uint32(e)]
}

// `value` returns the value of a live entry, without copying it.
func (t *table) value(off uint32) []byte {
	e := t.arena[off:]
	from := entryHeader + binary.LittleEndian.Uint32(e)
	return e[from : from+binary.LittleEndian.Uint32(e[valueLenAt:])]
}

// `get` returns the value of a key, without copying it. A nil table is empty.
func (t *table) get(hash uint32, key []byte) ([]byte, bool) {
	if t == nil {
		return nil, false
	}
	_, off, ok := t.find(hash, key)
	if !ok {
		return nil, false
	}
	return t.value(off), true
}

// `put` sets a key's value.
func (t *table) put(hash uint32, key, value []byte) {
	slot, off, ok := t.find(hash, key)
	if ok {
		t.update(slot, off, value)
		return
	}
	t.insert(slot, hash, key, value)
}

// `add` combines the value of a key with an 8-byte operand. If the key is absent, the operand becomes the key's value.
func (t *table) add(typ keyedstate.Type, op keyedstate.Op, hash uint32, key, operand []byte) {
	slot, off, ok := t.find(hash, key)
	if ok {
		statevalue.CombineNumber(typ, op, t.value(off), operand)
		return
	}
	t.insert(slot, hash, key, operand)
}

// `insert` adds an absent key at the free slot that `find` returned.
func (t *table) insert(slot, hash uint32, key, value []byte) {
	off := t.appendEntry(key, value, len(value))
	t.slots[slot] = uint64(hash)<<32 | uint64(off+1)
	t.rows = t.rows || keyedstate.IsRow(key)
	t.entries++
	t.bytes += int64(len(key) + len(value))
	if t.entries*4 > len(t.slots)*3 {
		t.slots = t.slots.Resized(len(t.slots) * 2)
	}
}

// `update` replaces the value of a live entry. It writes in place if the new value fits the entry's capacity and that capacity is
// at most valueRoom. Otherwise it appends a new entry.
func (t *table) update(slot, off uint32, value []byte) {
	e := t.arena[off:]
	keyLen := binary.LittleEndian.Uint32(e)
	old := int(binary.LittleEndian.Uint32(e[valueLenAt:]))
	room := int(binary.LittleEndian.Uint32(e[valueCapAt:]))
	t.bytes += int64(len(value) - old)
	if len(value) <= room && room <= valueRoom(len(value)) {
		binary.LittleEndian.PutUint32(e[valueLenAt:], uint32(len(value)))
		copy(e[entryHeader+keyLen:], value)
		return
	}
	room = len(value)
	if len(value) > old { // the value is growing, so expect more growth
		room += room / 4
	}
	moved := t.appendEntry(t.key(off), value, room)
	t.slots[slot] = t.slots[slot]&^(1<<32-1) | uint64(moved+1)
	t.kill(off)
	t.maybeCompact()
}

// `extend` appends `tail` to the value of an existing key.
func (t *table) extend(hash uint32, key, tail []byte) {
	slot, off, ok := t.find(hash, key)
	if !ok {
		return
	}
	e := t.arena[off:]
	keyLen := binary.LittleEndian.Uint32(e)
	n := int(binary.LittleEndian.Uint32(e[valueLenAt:]))
	room := int(binary.LittleEndian.Uint32(e[valueCapAt:]))
	size := n + len(tail)
	t.bytes += int64(len(tail))
	if size > room {
		moved := t.appendEntry(t.key(off), t.value(off), size+size/4)
		t.slots[slot] = t.slots[slot]&^(1<<32-1) | uint64(moved+1)
		t.kill(off)
		e = t.arena[moved:]
	}
	binary.LittleEndian.PutUint32(e[valueLenAt:], uint32(size))
	copy(e[entryHeader+keyLen+uint32(n):], tail)
	if size > room {
		t.maybeCompact()
	}
}

// `full` reports whether the table exceeds maxTableBytes. A nil table is empty.
func (t *table) full() bool { return t != nil && t.logicalBytes() > maxTableBytes }

// valueRoom returns the largest capacity that an entry may keep for a value of n bytes. An entry with more capacity is replaced on
// update.
func valueRoom(n int) int { return 2*n + 32 }

// remove deletes a key if it is there. remove closes the gap in the probe sequences instead of leaving a tombstone, so that deletes
// never make later lookups slower.
func (t *table) remove(hash uint32, key []byte) {
	slot, off, ok := t.find(hash, key)
	if !ok {
		return
	}
	t.bytes -= int64(len(t.key(off)) + len(t.value(off)))
	t.entries--
	t.kill(off)
	t.slots.CloseGap(slot)
	t.maybeCompact()
}
