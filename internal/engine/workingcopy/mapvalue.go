package workingcopy

import "github.com/holdfast-io/holdfast/internal/statevalue"

// fillMap builds the content of a map from the host's value and the later local changes.
func (e Entry) fillMap(value []byte, changes []*change) error {
	d, timed := e.detail(), e.table.rules.State.TTLMs > 0
	d.noCells()
	for len(value) > 0 {
		en, rest, err := statevalue.NextEntry(value, timed)
		if err != nil {
			return err
		}
		e.setCell(newCell(string(en.Key), en.Value, en.TimeMs))
		value = rest
	}
	now := e.table.ttl().NowMs
	for _, c := range changes {
		if c.op == statevalue.OpPut {
			d.noCells()
		}
		for entry := range c.cells.all() {
			if !entry.absent {
				e.setCell(entry.at(now))
			} else if at, found := seek(d.cells, entry.key()); found {
				e.dropCell(at)
			}
		}
	}
	return nil
}

// cellSize returns the size of an entry in the map's encoding.
func (e Entry) cellSize(dataBytes int) int {
	if e.table.rules.State.TTLMs > 0 {
		return dataBytes + cellBytes + statevalue.TimeBytes
	}
	return dataBytes + cellBytes
}

// CellBytes returns the size of a key and its value as an entry of the map.
func (e Entry) CellBytes(key string, value []byte) int { return e.cellSize(len(key) + len(value)) }

// setCell adds a cell to the content of a known or divided map, and reports whether the cell's key is new to the map.
func (e Entry) setCell(c cell) (added bool) {
	d := e.detail()
	if d.cells == nil {
		d.cells = new(cells)
	}
	old, replaced := d.cells.set(c)
	if replaced {
		d.size -= e.cellSize(len(old.data))
	}
	d.size += e.cellSize(len(c.data))
	d.large = d.large || d.size > operandBytes
	return !replaced
}

func (e Entry) dropCell(at Cursor) {
	d := e.detail()
	d.size -= e.cellSize(len(at.cell().data))
	d.cells.remove(at)
}

// noCells gives the entry new, empty cells. The old cells stay unchanged, for Undo.
func (d *detail) noCells() {
	d.cells = nil
	d.size = 0
}

// MapKnows reports whether MapGet can answer for a key, either because the map is known or this process has changed that key.
func (e Entry) MapKnows(key string) bool {
	d := e.detail()
	switch {
	case d.divided:
		return d.cells.get(key) != nil
	case d.known:
		return true
	}
	_, _, ok := e.mapChange(key)
	return ok
}

// mapChange looks up a key in the local changes of a map that is not known. With a TTL it always returns ok == false, because
// changes have no timestamps.
func (e Entry) mapChange(key string) (value []byte, found, ok bool) {
	if e.table.rules.State.TTLMs > 0 {
		return nil, false, false
	}
	changes := []*change{&e.detail().pending}
	if e.aside != 0 {
		changes = append(changes, e.table.asides.at(e.aside).change)
	}
	for _, c := range changes {
		if entry := c.cells.get(key); entry != nil {
			return entry.value(), !entry.absent, true
		}
		if c.op == statevalue.OpPut {
			return nil, false, true
		}
	}
	return nil, false, false
}

// MapGet returns the value of a map key. MapKnows must be true for that key. The caller must not modify the value. Expired entries
// are removed, and a read may refresh the TTL.
func (e Entry) MapGet(key string) (value []byte, found bool) {
	if !e.Known() {
		value, found, _ = e.mapChange(key)
		return value, found
	}
	c := e.detail().cells.get(key)
	if c == nil || c.absent {
		return nil, false
	}
	value = c.value()
	r, ttl := e.table.rules, e.table.ttl()
	if ttl.Expired(c.timeMs) {
		e.MapRemove(key)
		return value, r.ReturnExpired
	}
	if r.RefreshOnRead && ttl.Ms > 0 && c.timeMs != ttl.NowMs {
		e.MapPut(key, value)
	}
	return value, true
}

// beginKey is like `begin`, for a change to one key of a map.
func (e Entry) beginKey(key []byte) *change {
	c := e.begin()
	if j := e.table.store.journal; j != nil {
		j.noteKey(e, key)
	}
	return c
}

// MapPut sets the value of a key of a map. The bytes are copied.
func (e Entry) MapPut(key string, value []byte) {
	ttl := e.table.ttl()
	entry := newCell(key, value, ttl.NowMs)
	c := e.beginKey(entry.key())
	if e.Known() {
		added := e.setCell(entry)
		entry.unsent = added && e.detail().known && ttl.Ms == 0 // the host may still have an expired value
	}
	c.put(entry)
	e.settle()
}

// MapRemove removes a key of a map.
func (e Entry) MapRemove(key string) {
	d := e.detail()
	at, found := seek(d.cells, key)
	if d.known && found {
		e.MapRemoveAt(at)
		return
	}
	if d.known || found && at.cell().absent {
		return
	}
	removal := absentCell(key)
	e.beginKey(removal.key()).put(removal)
	if d.divided {
		e.setCell(removal)
	}
	e.settle()
}

// MapRemoveAt removes the entry at a cursor returned by MapSeek.
func (e Entry) MapRemoveAt(at Cursor) {
	removal := at.cell().removal()
	e.beginKey(removal.key()).put(removal)
	e.dropCell(at)
	e.settle()
}

// MapClear removes the whole map.
func (e Entry) MapClear() {
	if e.detail().known && e.MapLen() == 0 {
		return
	}
	c := e.begin()
	if j := e.table.store.journal; j != nil {
		j.noteAll(e)
	}
	c.clear()
	if d := e.detail(); e.Known() {
		d.known, d.divided = true, false
		d.noCells()
	}
	e.settle()
}

// MapKeys returns, in byte order, the keys of a known map for which MapGet finds a value.
func (e Entry) MapKeys() []string {
	r, ttl := e.table.rules, e.table.ttl()
	keys := make([]string, 0, e.MapLen())
	for c := range e.detail().cells.all() {
		if r.ReturnExpired || !ttl.Expired(c.timeMs) {
			keys = append(keys, string(c.key()))
		}
	}
	return keys
}

// MapSeek returns the position of the first entry whose key is not less than `key`. The map must have no TTL, and must be known. Of
// a divided map, a cursor sees only the keys that were read or changed.
func (e Entry) MapSeek(key []byte) Cursor {
	at, _ := seek(e.detail().cells, key)
	return at
}

// MapLen returns the number of entries of a known map that is not divided, including expired entries.
func (e Entry) MapLen() int { return e.detail().cells.len() }

// MapWhole replaces a divided map without a TTL with the map's whole content, which includes this process's changes. From then on
// the map is known.
func (e Entry) MapWhole(entries []statevalue.Entry) {
	d := e.detail()
	d.known, d.divided = true, false
	d.large = true
	d.noCells()
	for _, en := range entries {
		e.setCell(newCell(string(en.Key), en.Value, 0))
	}
	e.settle()
}

// `simplify` rewrites the pending change of a known map as a replacement, if the map is small or the change contains all its entries.
// The host then need not read the former value, or receive each removed key.
func (e Entry) simplify() {
	d := e.detail()
	c := &d.pending
	small := d.size <= e.table.rules.WholeBytes
	if c.op != statevalue.OpMapPut || !d.known || e.table.rules.State.TTLMs > 0 || d.large || d.cells.len() > c.cells.len() && !small {
		return
	}
	puts := 0
	for entry := range c.cells.all() {
		if !entry.absent {
			puts++
		}
	}
	switch {
	case puts != d.cells.len() && !small:
	case puts == d.cells.len() && puts == c.cells.len():
		c.op = statevalue.OpPut
	default:
		c.clear()
		for entry := range d.cells.all() {
			c.put(*entry)
		}
	}
}
