package keyedstate

// Undo records the values that one batch overwrote, so that a batch that turns out too large can be rolled back. Backends may use
// Undo for their own tables. Undoing is cheaper than switching back to the old tables, which would require copying every table that
// the batch touches.
type Undo struct {
	records []undoRecord
	old     []byte // the previous values, concatenated
	// `newest` maps a key, by state and hash, to its newest record. Only lists and maps are tracked, so that a large list or map is
	// copied only once, even if many ops change it.
	newest map[undoKey]int
}

type undoKey struct {
	state int
	hash  uint64
}

// undoRecord holds a key and the value that the key had before one op.
type undoRecord struct {
	state, group int
	hash         uint64
	key          []byte // in the section
	from, to     int    // old value in Undo.old
	existed      bool
}

// keepUndo is the largest buffer, in bytes, that an Undo keeps for reuse by the next batch. A larger buffer is released.
const keepUndo = 1 << 20

// Reset forgets every record.
func (u *Undo) Reset() {
	if cap(u.old) > keepUndo {
		u.old = nil
	}
	clear(u.records) // let go of the sections' keys
	clear(u.newest)
	u.records, u.old = u.records[:0], u.old[:0]
}

// Has reports whether a key already has a record. If not, the caller must call Record next. The parameters `state` and `group` are
// passed on to Rollback.
func (u *Undo) Has(state, group int, hash uint64, key []byte) bool {
	k := undoKey{state, hash}
	if i, ok := u.newest[k]; ok && u.records[i].group == group && string(u.records[i].key) == string(key) {
		return true
	}
	if u.newest == nil {
		u.newest = make(map[undoKey]int)
	}
	u.newest[k] = len(u.records)
	return false
}

// Record saves the value that a key has before an op changes that value. `key` is borrowed until Reset, and `value` is copied.
func (u *Undo) Record(state, group int, hash uint64, key, value []byte, existed bool) {
	from := len(u.old)
	u.old = append(u.old, value...)
	u.records = append(u.records, undoRecord{state, group, hash, key, from, len(u.old), existed})
}

// Rollback calls `put` or `remove` for every record, newest first, and then forgets the records. `hash` is the low half of the
// key's hash.
func (u *Undo) Rollback(put func(state, group int, hash uint32, key, value []byte), remove func(state, group int, hash uint32, key []byte)) {
	for i := len(u.records) - 1; i >= 0; i-- {
		r := &u.records[i]
		if r.existed {
			put(r.state, r.group, uint32(r.hash), r.key, u.old[r.from:r.to])
		} else {
			remove(r.state, r.group, uint32(r.hash), r.key)
		}
	}
	u.Reset()
}
