package workingcopy

import (
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// fillMap builds the content of a map from the host's value and the later local changes.
func (e Entry) fillMap(value []byte, changes []*change) error {
	d, timed := e.detail(), e.table.rules.State.TTLMs > 0
	d.noCells()
	for len(value) > 0 {
		en, rest, err := statevalue.NextEntry(value, timed)
		if err != nil {
			return err
		}
		e.setCell(string(en.Key), slices.Clone(en.Value), en.TimeMs)
		value = rest
	}
	now := e.table.ttl().NowMs
	for _, c := range changes {
		if c.op == statevalue.OpPut {
			d.noCells()
		}
		for key, value := range c.cells {
			if value == nil {
				e.dropCell(key)
			} else {
				e.setCell(key, value, now)
			}
		}
	}
	return nil
}

// cellSize returns the size of an entry in the map's encoding.
func (e Entry) cellSize(key string, value []byte) int {
	n := len(key) + len(value) + cellBytes
	if e.table.rules.State.TTLMs > 0 {
		n += statevalue.TimeBytes
	}
	return n
}

// CellBytes returns the size of a key and its value as an entry of the map.
func (e Entry) CellBytes(key string, value []byte) int { return e.cellSize(key, value) }

func (e Entry) setCell(key string, value []byte, timeMs int64) {
	d := e.detail()
	if old, ok := d.cells[key]; ok {
		d.size -= e.cellSize(key, old.value)
	} else if d.order != nil {
		d.order.add(key)
	}
	d.cells[key] = cell{value: value, timeMs: timeMs}
	d.size += e.cellSize(key, value)
}

func (e Entry) dropCell(key string) {
	if c, ok := e.detail().cells[key]; ok {
		e.detail().size -= e.cellSize(key, c.value)
		delete(e.detail().cells, key)
		if o := e.detail().order; o != nil {
			o.remove(key)
		}
	}
}

// MapKnows reports whether MapGet can answer for a key, because the map is known or this process has changed that key.
func (e Entry) MapKnows(key string) bool {
	d := e.detail()
	if d.divided {
		_, ok := d.cells[key]
		return ok
	}
	_, _, ok := e.mapChange(key)
	return d.known || ok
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
		if value, ok := c.cells[key]; ok {
			return value, value != nil, true
		}
		if c.op == statevalue.OpPut {
			return nil, false, true
		}
	}
	return nil, false, false
}

// MapGet returns the value of a map's key, for which MapKnows must be true. The caller must not change it. Expired entries are removed, and a
// read may refresh the TTL.
func (e Entry) MapGet(key string) (value []byte, found bool) {
	if !e.Known() {
		value, found, _ = e.mapChange(key)
		return value, found
	}
	c, ok := e.detail().cells[key]
	if !ok || c.absent {
		return nil, false
	}
	r, ttl := e.table.rules, e.table.ttl()
	if ttl.Expired(c.timeMs) {
		e.MapRemove(key)
		return c.value, r.ReturnExpired
	}
	if r.RefreshOnRead && ttl.Ms > 0 && c.timeMs != ttl.NowMs {
		e.MapPut(key, c.value)
	}
	return c.value, true
}

// beginKey is like begin, for a change to one key of a map.
func (e Entry) beginKey(key string) *change {
	c := e.begin()
	if j := e.table.store.journal; j != nil {
		j.noteKey(e, key)
	}
	return c
}

// MapPut sets the value of a key of a map. The bytes are copied.
func (e Entry) MapPut(key string, value []byte) {
	value = append([]byte{}, value...)
	e.beginKey(key).put(key, value)
	if e.Known() {
		e.setCell(key, value, e.table.ttl().NowMs)
	}
	e.settle()
}

// MapBytesWith returns the size that the map would have after MapPut, including expired entries. For a map that is not known, it counts only
// this process's changes.
func (e Entry) MapBytesWith(key string, value []byte) int {
	n := e.StoredBytes() + e.cellSize(key, value)
	if old, ok := e.detail().cells[key]; e.detail().known && ok {
		n -= e.cellSize(key, old.value)
	}
	return n
}

// MapRemove removes a key of a map.
func (e Entry) MapRemove(key string) {
	if c, ok := e.detail().cells[key]; e.detail().known && !ok || c.absent {
		return
	}
	e.beginKey(key).put(key, nil)
	switch d := e.detail(); {
	case d.divided:
		e.putCell(key, nil, 0)
	case d.known:
		e.dropCell(key)
	}
	e.settle()
}

// MapClear removes the whole map.
func (e Entry) MapClear() {
	if e.detail().known && len(e.detail().cells) == 0 {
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

// MapKeys returns the keys of a known map that MapGet finds, in the order of their bytes.
func (e Entry) MapKeys() []string {
	r, ttl := e.table.rules, e.table.ttl()
	keys := slices.Sorted(maps.Keys(e.detail().cells))
	if ttl.Ms == 0 || r.ReturnExpired {
		return keys
	}
	return slices.DeleteFunc(keys, func(key string) bool { return ttl.Expired(e.detail().cells[key].timeMs) })
}
