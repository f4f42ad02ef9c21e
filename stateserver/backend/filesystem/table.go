package filesystem

import (
	"github.com/holdfast-io/holdfast/keyedstate"
)

// era holds the state-wide values that every table needs.
type era struct {
	// `gen` is the generation that new changes belong to. A cut seals the generation, which makes that generation's entries
	// immutable, and starts the next generation.
	gen uint32
	// `full` is the generation of the full file in the newest completed snapshot. Deletions up to that generation are no longer
	// needed.
	full uint32
	// `held` is set while an open snapshot has yet to be written. No table may drop an entry during that time, because a retry of
	// Write reads all entries again.
	held bool
	// `logged` counts the bytes of the first change of each key in each generation, and `tombs` counts the bytes of tombstones.
	// Both count from when the state was opened.
	logged, tombs int64
	// tombsAtFull is the value that the field `tombs` had at the generation of the full file.
	tombsAtFull int64
}

// table holds the entries of one state in one key group, without a pointer for each key. It is an open-addressing index over a log
// of entries in chunks. An empty slot is 0. Any other slot is hash<<32 | ref, where hash is the low 32 bits of the key's hash.
type table struct {
	slots   keyedstate.Index
	chunks  []chunk  // chunk 0 is never used, so an occupied slot is never 0
	free    []uint16 // numbers of chunks that were dropped
	tail    int      // the chunk that is written to
	entries int
	bytes   int64      // keys + values
	used    int        // bytes of the log
	dead    int        // total size of the dead entries, in bytes
	rows    bool       // set once the table has held a row of a list, map or value that is split into rows
	memory  *footprint // of its state
}

func newTable(entries int, memory *footprint) *table {
	slots := keyedstate.MinIndex
	for slots*3 < entries*4 {
		slots *= 2
	}
	return &table{slots: make(keyedstate.Index, slots), chunks: make([]chunk, 1, 4), memory: memory}
}

// find returns the slot and the entry of a key. If the key is missing, find returns the free slot where the key would go. `hash` is
// the low half of the key's hash.
func (t *table) find(hash uint32, key []byte) (slot uint32, r ref, ok bool) {
	slots, mask := t.slots, uint32(len(t.slots)-1)
	for i := hash & mask; ; i = (i + 1) & mask {
		s := slots[i]
		if s == 0 {
			return i, 0, false
		}
		if uint32(s>>32) == hash && string(t.entry(ref(s)).key()) == string(key) {
			return i, ref(s), true
		}
	}
}

// `get` returns the value of a key without copying the value. A nil table is empty.
func (t *table) get(hash uint32, key []byte) ([]byte, bool) {
	if t == nil {
		return nil, false
	}
	_, r, ok := t.find(hash, key)
	if !ok {
		return nil, false
	}
	return t.entry(r).value(), true
}

// `put` sets the value of a key. An entry from a sealed generation is left intact for the snapshot that contains it, and a new
// entry is written instead.
func (t *table) put(er *era, hash uint32, key, value []byte) {
	slot, r, ok := t.find(hash, key)
	if !ok {
		t.insert(slot, hash, t.write(key, value, len(value), er.gen, 0))
		er.logged += int64(len(key) + len(value))
		return
	}
	e := t.entry(r)
	old := int(e.u32(valueLenAt))
	t.bytes += int64(len(value) - old)
	if e.changed() == er.gen && len(value) <= e.room() && e.room() <= valueRoom(len(value)) {
		e.setU32(valueLenAt, uint32(len(value)))
		copy(e[keyAt+e.keyLen():], value)
		return
	}
	room := len(value)
	if room > old { // the value is growing, so expect more growth
		room += room / 4
	}
	var flag uint32
	if e.changed() < er.gen || e.isHeir() {
		flag = heir
	}
	if e.changed() < er.gen {
		er.logged += int64(len(key) + len(value))
	}
	moved := t.write(e.key(), value, room, er.gen, flag)
	t.slots[slot] = uint64(hash)<<32 | uint64(moved)
	t.kill(er, r)
	t.reclaim(er)
}

// valueRoom returns the maximum number of bytes that may be reserved for a value of n bytes.
func valueRoom(n int) int { return 2*n + 32 }

// `insert` points a free slot, as returned by `find`, at a new entry.
func (t *table) insert(slot, hash uint32, r ref) {
	t.slots[slot] = uint64(hash)<<32 | uint64(r)
	t.rows = t.rows || keyedstate.IsRow(t.entry(r).key())
	t.entries++
	t.bytes += t.entry(r).bytes()
	if t.entries*4 > len(t.slots)*3 {
		t.slots = t.slots.Resized(len(t.slots) * 2)
	}
}

// remove deletes a key if it exists. If a snapshot may contain the key, remove leaves a tombstone for the next snapshot.
func (t *table) remove(er *era, hash uint32, key []byte) {
	slot, r, ok := t.find(hash, key)
	if !ok {
		return
	}
	e := t.entry(r)
	t.bytes -= e.bytes()
	t.entries--
	if e.changed() < er.gen || e.isHeir() {
		t.write(e.key(), nil, 0, er.gen, tombstone)
		er.tombs += int64(entrySize(len(key), 0))
		er.logged += int64(len(key))
	}
	t.kill(er, r)
	t.slots.CloseGap(slot)
	t.reclaim(er)
}

// `kill` marks an entry as superseded by a newer change.
func (t *table) kill(er *era, r ref) {
	e := t.entry(r)
	e.setU32(deadAt, er.gen)
	t.chunks[r.chunk()].dead += e.size()
	t.dead += e.size()
}

// `each` calls f for every live entry.
func (t *table) each(f func(r ref, e entry) bool) {
	if t == nil {
		return
	}
	more := true
	for i := range t.chunks {
		t.chunks[i].each(0, func(off int, e entry) bool {
			if e.dead() == 0 && !e.isTomb() {
				more = f(refOf(i, off), e)
			}
			return more
		})
		if !more {
			return
		}
	}
}
