package workingcopy

import "slices"

// Entry is one key of one state. It is valid until the next Evict.
type Entry struct {
	*line
	table *Table
}

// Loading reports whether the entry waits for its Get. The entry may be empty.
func (e Entry) Loading() bool { return e.line != nil && e.loading }

// Key returns the encoded key.
func (e Entry) Key() string { return string(e.KeyBytes()) }

// Is reports whether the entry belongs to the given key. It may be called after Evict, too.
func (e Entry) Is(group uint32, key []byte) bool {
	return e.live && e.group == group && string(e.KeyBytes()) == string(key)
}

// KeyBytes returns the encoded key without copying it. The bytes must not be changed.
func (e Entry) KeyBytes() []byte {
	if e.keyLen != beyond {
		return e.key[:e.keyLen]
	}
	return e.table.overflows.at(e.overflow).key
}

func (e Entry) keySize() int { return len(e.KeyBytes()) }

// Value returns the current value. The result `found` is false if there is none. The value must not be modified, and is valid until
// the entry's next change.
func (e Entry) Value() (value []byte, found bool) { return e.valueBytes(), e.found }

func (e Entry) valueBytes() []byte {
	if e.valueLen != beyond {
		return e.value[:e.valueLen]
	}
	o := e.table.overflows.at(e.overflow)
	if o.detail != nil {
		return o.detail.value
	}
	return o.value
}

// `detail` returns the entry's detail, or nil if the table has no rules.
func (e Entry) detail() *detail {
	if e.overflow == 0 || e.table.rules == nil {
		return nil
	}
	return e.table.overflows.at(e.overflow).detail
}

// `spill` returns the entry's overflow.
func (e Entry) spill() *overflow {
	if e.overflow == 0 {
		e.overflow = e.table.overflows.take()
		e.table.store.bytes += overflowOverhead
	}
	return e.table.overflows.at(e.overflow)
}

// Put sets the value of a loaded entry. The bytes are copied.
func (e Entry) Put(value []byte) {
	if e.gen > e.table.store.sealedGen && e.found && int(e.valueLen) == len(value) && len(value) <= inlineValue && e.table.store.journal == nil {
		// The entry already has an unflushed change of the same size, so overwrite that change.
		copy(e.value[:], value)
		return
	}
	e.change(value, true)
}

// Splice replaces the bytes from `from` to `to` of a loaded entry's value with b. A large value is copied only for its first change
// after a flush, unless changes can be undone.
func (e Entry) Splice(from, to int, b []byte) {
	s, value := e.table.store, e.valueBytes()
	size := len(value) - (to - from) + len(b)
	if e.gen <= s.sealedGen || e.valueLen != beyond || size <= inlineValue || s.journal != nil {
		s.scratch = append(append(append(s.scratch[:0], value[:from]...), b...), value[to:]...)
		e.Put(s.scratch)
		if kept := size - len(b); kept > pieceBytes && s.journal == nil {
			s.noteResent(e.line, kept)
		}
		return
	}
	o := e.spill()
	if from == 0 && len(b) <= to { // the rest stays where it is
		o.value = value[to-len(b):]
		copy(o.value, b)
	} else {
		o.value = slices.Replace(value, from, to, b...)
	}
	s.bytes += cap(o.value) - cap(value)
	s.unflushed += size - len(value)
	delete(s.sent, e.line) // the new value begins with its first piece
	e.used = true
}

// Delete removes the value of a loaded entry. It does nothing if there is no value.
func (e Entry) Delete() {
	if e.found {
		e.change(nil, false)
	}
}

func (e Entry) change(value []byte, found bool) {
	s := e.table.store
	if s.journal != nil {
		s.journal.note(e)
	}
	switch {
	case e.gen == 0:
		e.enlist()
	case e.gen <= s.sealedGen:
		// The current value is sealed, so move it aside.
		old := e.moveAside()
		old.value, old.found, old.cost = append(old.value[:0], e.valueBytes()...), e.found, e.cost()
		s.bytes += cap(old.value)
		e.enlist()
	default:
		s.unflushed -= e.cost()
		delete(s.sent, e.line) // the new value begins with its first piece
	}
	e.store(value, found)
	s.unflushed += e.cost()
	e.used = true
}

// `cost` returns how much the newest change contributes to Store.unflushed, if that change is not in a frame yet.
func (e Entry) cost() int {
	if d := e.detail(); d != nil {
		return d.cost
	}
	return e.keySize() + len(e.valueBytes())
}

// `store` sets the value without recording a change.
func (e Entry) store(value []byte, found bool) {
	e.found = found
	if len(value) <= inlineValue {
		e.valueLen = uint8(copy(e.value[:], value))
		return
	}
	o := e.spill()
	before := cap(o.value)
	o.value = append(o.value[:0], value...)
	e.table.store.bytes += cap(o.value) - before
	e.valueLen = beyond
}

func (e Entry) enlist() {
	e.gen = e.table.store.gen
	e.table.dirty = append(e.table.dirty, e.line)
	e.table.store.pendingCount++
}

// moveAside allocates the place for the entry's sealed value or change.
func (e Entry) moveAside() *aside {
	e.aside = e.table.asides.take()
	e.table.store.bytes += asideOverhead
	return e.table.asides.at(e.aside)
}

// takeOld discards the entry's sealed value or change.
func (e Entry) takeOld() {
	if e.aside == 0 {
		return
	}
	s, old := e.table.store, e.table.asides.at(e.aside)
	delete(s.sent, e.line) // the newer value begins with its first piece
	s.unflushed -= old.cost
	s.bytes -= cap(old.value) + asideOverhead
	old.change = nil
	if cap(old.value) > lineBytes {
		old.value = nil
	}
	e.table.asides.give(e.aside)
	e.aside = 0
}

// `unflushed` reports whether the entry has a change that is not in a frame yet, and so exists only here (rule 5.5).
func unflushed(c *line) bool { return c.gen != 0 || c.aside != 0 }
